// The cluster as this node sees it, what is wrong with it, and the last hour.
import {overview, session} from "./api.js";
import {autopilotProblems, tenantProblems} from "./autopilot.js";
import {backupLine, backupProblems} from "./backups.js";
import {certificateCard, certificateProblems} from "./certificates.js";
import {lifecycleProblems} from "./lifecycle-status.js";
import {mirrorCard, mirrorProblems} from "./mirrors.js";
import {replaceButton, spareCount, toneOf} from "./operations.js";
import {limitProblems, quotaProblems} from "./quotas.js";
import {isInSilentSite, roleOf, seconds, siteGroups, siteProblems} from "./sites.js";
import {storeProblems} from "./stores.js";
import {bytes, card, code, counted, every, facts, h, note, number, row, time, update} from "./ui.js";

const perSecond = value => `${number(value)}/s`;
const charts = [
  ["Requests", perSecond, {requests: "now"}],
  ["Errors", perSecond, {failed: "5xx", refused: "4xx"}],
  ["Latency", value => `${number(value * 1000)} ms`, {median: "median", p99: "p99"}],
  ["Bytes at the S3 endpoint", value => `${bytes(value)}/s`, {bytes_received: "in", bytes_sent: "out"}],
];

export async function cluster(_, signal) {
  const [health, picture, plots] = [h("div.stack", {"aria-live": "polite"}), h("div"), h("div.columns")];
  const [mirrors, certificates] = [h("div"), h("div")];
  let history = [];
  async function look() {
    const state = await overview(history.at(-1)?.time ?? 0);
    history = [...history, ...state.history].filter(point => point.time > state.time - 3600);
    const {sites, autopilot, epoch} = state.node.cluster ?? {};
    const found = [
      ...siteProblems(sites), ...problems(state, history), ...autopilotProblems(autopilot), ...tenantProblems(state), ...backupProblems(state.last_backup),
      ...storeProblems(state.outside), ...lifecycleProblems(state.lifecycle), ...quotaProblems(state.quotas_near_limit), ...limitProblems(state),
      ...mirrorProblems(state.mirrors), ...certificateProblems(state.node.certificates),
    ].sort((one, other) => other.matches(".bad") - one.matches(".bad"));
    update(health, found.length ? found : allIsWell(state.node.cluster));
    update(picture, nodes(state), autopilot && h("p.quiet.next", `Autopilot: ${autopilot.next}`), epoch && h("p.quiet", `Epoch: ${epoch}`), backupLine(state));
    update(plots, charts.map(each => chart(...each, history)));
    update(mirrors, mirrorCard(state.mirrors));
    update(certificates, certificateCard(state.node.certificates));
    mirrors.hidden = !state.mirrors;
    return state.node;
  }
  const {version} = await look();
  every(2000, signal, () => look().catch(error => update(health, note(
    "bad", error.message, h("p", "This page is out of date. You can open the console on any other node.")))));
  return [
    row(h("h1", "Overview"), h("span.quiet", `Version ${version}`)), health, card("Nodes", null, picture), mirrors,
    h("h2", "S3 requests on this node"), plots, certificates,
  ];
}

function allIsWell(status) {
  const spare = status && spareCount(status.nodes);
  return note("good", `All is well. ${spare ? `The cluster keeps running if ${counted(spare, "node fails", "nodes fail")}.` : "To tolerate a failure, a cluster needs three voting nodes."}`);
}

function* problems({node: {cluster: status, single, disks = [], not_ready}, reserved_bytes, master_key_missing, bodies_held, time: now}, history) {
  const guide = page => h("small", `See ${page}`);
  const readLog = () => code("journalctl -u rustfs-metadata -n 100");
  if (status?.superseding_epoch) {
    yield note("bad", `This node was superseded by epoch ${status.superseding_epoch}`, h("p", `Reason: ${not_ready}.`));
  } else if (status?.nodes.length && status.state !== "stopped" && !status.leader_id) {
    yield note("bad", "The cluster has no leader", h("p", "Nothing can be read or written until a majority of the nodes are running and can reach each other."), guide("docs/troubleshooting/lose-the-quorum.md"));
  } else if (not_ready && status?.state === "ready") {
    yield note("warning", "This node is asking load balancers to avoid it", h("p", `Reason: ${not_ready}.`), guide("docs/reference/balance.md"));
  } else if (not_ready) {
    yield note("bad", "This node is not serving requests", h("p", `Reason: ${not_ready}.`), readLog());
  }
  if (master_key_missing) {
    yield note("bad", "This node rejects all users", h("p", "It lacks the master key that encrypts their secret keys. Add that key to encryption.master_key_file and restart the node."), guide("docs/troubleshooting/keys.md"));
  }
  if (status?.leader_id && status.nodes.some(node => node.role !== "learner" && toneOf(node.status) === "bad") && spareCount(status.nodes) === 0) {
    yield note("warning", "The cluster is working, but will stop if one more node fails");
  }
  for (const node of status?.nodes ?? []) {
    const replace = session.may_administer && status.leader_id && node.role !== "learner" && row(replaceButton(node, status, `Replace node ${node.id}`));
    const codes = (node.problems ?? []).map(problem => problem.code);
    if (codes.join() === "silent" && node.role === "learner" && isInSilentSite(node, status.sites)) continue;
    const connection = node.connection_error && h("p", `No connection to ${node.connection_error}`);
    // These have notes of their own.
    const noted = ["silent", "other_disk", "disk_full", node.status === "lagging" && "behind", !status.leader_id && "no_leader", node.id === status.node_id && master_key_missing && "master_key_missing"];
    const others = (node.problems ?? []).filter(problem => !noted.includes(problem.code));
    if (others.length) {
      yield note("bad", `Node ${node.id} is not healthy`, others.map(problem => h("p", problem.message)), connection, guide("docs/troubleshooting/nodes.md"));
    }
    if (codes.includes("silent") && node.role === "learner") {
      yield note("warning", `Node ${node.id} is not responding`, h("p", `It is a ${roleOf(node)}, so the quorum does not depend on it.`), connection);
    } else if (codes.includes("silent")) {
      yield note(
        "bad", `Node ${node.id} is not responding`, h("p", `Start it again at ${node.address}. It will catch up automatically. If its disk is lost, replace it.`), connection,
        code("systemctl start rustfs-metadata"), replace, guide("docs/troubleshooting/nodes.md"));
    } else if (node.status === "failed") {
      yield note("bad", `Node ${node.id} has failed`, h("p", "See its log for the reason. A node that has lost its disk must be replaced."), readLog(), replace, guide("docs/troubleshooting/lose-a-disk.md"));
    } else if (node.status === "lagging") {
      yield note("warning", `Node ${node.id} is behind`, h("p", "If this persists, check its disk and network."), code("rustfs-admin metadata lag"));
    }
  }
  if (status?.bodies.lost) {
    yield note("bad", `${counted(status.bodies.lost, "large body was", "large bodies were")} lost in a promotion`, h("p", "Their objects cannot be read until a node of the old site rejoins."), code("rustfs-admin site lost"), guide("docs/troubleshooting/lost-bodies.md"));
  }
  if (status?.rival_clusters) {
    yield note("bad", "Two sites run as separate clusters", h("p", `Cluster ${status.rival_clusters.join(", ")} accepts writes too. Keep one, and stop the nodes of the other.`), guide("docs/troubleshooting/promotion.md"));
  }
  if (single?.store.damage) {
    yield note("bad", "This node's store is damaged", h("p", `Finding: ${single.store.damage}. There is no other copy, so restore a backup.`), guide("docs/troubleshooting/damaged-store.md"));
  }
  if (single?.bodies.missing) {
    yield note("bad", `${counted(single.bodies.missing, "large body is", "large bodies are")} damaged or missing`, h("p", "There is no other copy. List the objects, then upload them again or delete them."), code("rustfs-admin metadata verify"), guide("docs/troubleshooting/damaged-store.md"));
  }
  if (bodies_held) {
    yield note("warning", `This node is holding back ${counted(bodies_held, "orphaned file")}`, h("p", "No object refers to them, and there are too many for failed uploads to explain. Check whether objects are missing."), guide("docs/troubleshooting/lose-a-disk.md"));
  }
  if (status?.store?.rebuilds) {
    yield note("warning", "This node has rebuilt a damaged store from another node", h("p", "Look for the cause in its log, and check its disk."), guide("docs/troubleshooting/damaged-store.md"));
  }
  if (status?.bodies.damaged_blocks) {
    const {damaged_blocks, repaired_blocks} = status.bodies;
    yield note("warning", "This node's disk is corrupting data", h("p", `${counted(damaged_blocks, "block")} found, ${repaired_blocks} repaired from other nodes. Replace the disk.`), guide("docs/troubleshooting/lose-a-disk.md"));
  }
  for (const {id, disk_free_bytes: free, problems: found = []} of status?.nodes ?? [{}]) {
    const states = id === status?.node_id ? disks.map(disk => disk.state) : [free < 4 * reserved_bytes && "low"];
    const isFull = states.includes("full") || found.some(problem => problem.code === "disk_full");
    if (!isFull && !states.includes("low")) continue;
    const [tone, how] = isFull ? ["bad", "full"] : ["warning", "almost full"];
    yield note(tone, `The disk of ${id ? `node ${id}` : "this node"} is ${how}`, h("p", "Delete objects or old versions, or add disk space."), guide("docs/troubleshooting/free-space.md"));
  }
  if (history.some(point => point.failed && point.time > now - 60)) {
    yield note("warning", "Requests have failed in the last minute", h("p", "The error codes are in this node's log."), readLog());
  }
}

function nodes({node: {cluster: status, single, disks = [], not_ready}, disk_free_bytes, master_key_missing}) {
  const space = free => free !== undefined && ["Disk", `${bytes(free)} free`];
  const box = (name, state, pairs) => h("div", h(`div.node.${toneOf(state)}`, row(h("strong.grow", name), state), facts(pairs)));
  if (!status?.nodes.length) return h("div.tier", box("This node", not_ready ? "not ready" : master_key_missing || single?.store.damage || single?.bodies.missing || disks.some(disk => disk.state === "full") ? "unhealthy" : "healthy", [space(disk_free_bytes)]));
  const member = node => box(`Node ${node.id} · ${roleOf(node)}`, node.status, [
    ["Address", node.address + (node.id === status.node_id ? " (this)" : "")],
    status.leader_id && node.lag_ms !== undefined && ["Lag", seconds(node.lag_ms)],
    node.applied_index !== undefined && ["Log applied", number(node.applied_index) + (node.lag_entries ? `, ${number(node.lag_entries)} behind` : "")],
    node.bodies_missing !== undefined && node.duty !== "reader" && toneOf(node.status) !== "bad" && ["Large objects", node.bodies_missing ? `${number(node.bodies_missing)} pending (${bytes(node.bodies_missing_bytes)})` : "all present"],
    space(node.disk_free_bytes),
    ["Zone", node.zone], ["Marked as", [node.draining && "draining", node.slow && "slow"].filter(Boolean).join(", ")],
  ]);
  // More than five nodes do not fit side by side.
  if (status.sites?.some(site => site.name !== "default" || status.nodes.length > 5)) return siteGroups(status, member);
  return [true, false].map(leads => status.nodes.filter(node => (node.id === status.leader_id) === leads))
    .filter(tier => tier.length).map(tier => h("div.tier", tier.map(member)));
}

function chart(title, format, labels, history) {
  if (history.length < 2) return card(title, null, h("p.quiet", "The first data points appear within ten seconds."));
  const names = Object.keys(labels);
  const [first, last] = [history[0], history.at(-1)];
  const top = Math.max(...history.flatMap(point => names.map(name => point[name] ?? 0)));
  const place = (point, name) => `${(point.time - first.time) / (last.time - first.time) * 100} ${100 - point[name] / (top || 1) * 100}`;
  // A point without neighbours shows as a dot.
  const line = name => history.map((point, index) =>
    (point[name] === undefined ? "" : `${history[index - 1]?.[name] === undefined ? "M" : "L"}${place(point, name)}h0`)).join("");
  const clock = point => time(point.time * 1000).slice(11);
  return h(
    "div.card.chart",
    row(h("strong.grow", title), names.map((name, index) => h(`span.series-${index}`, `${labels[name]} ${last[name] === undefined ? "–" : format(last[name])}`))),
    h("small", format(top)),
    h("svg", {viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": `${title}: at most ${format(top)} since ${clock(first)}`},
      names.map((name, index) => h(`path.series-${index}`, {d: line(name)}))),
    row(h("small.grow", clock(first)), h("small", clock(last))));
}
