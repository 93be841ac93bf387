// Members, snapshots, workers and the audit trail (docs/admin-api.yaml).
import {admin, api, overview} from "./api.js";
import {roleOf} from "./sites.js";
import {ask, button, bytes, card, code, counted, dangerButton, every, failure, field, fill, form, h, note, number, reload, row, table, tabs, tell, time, update} from "./ui.js";

const pages = [
  ["Members", "members"], ["Autopilot", "autopilot"], ["Snapshots", "snapshots"], ["Outside stores", "stores"], ["Lifecycle", "lifecycle"], ["Quotas", "quotas"],
  ["Tenants", "tenants"], ["Leases", "leases"], ["Released bodies", "released"], ["Workers", "workers"], ["Audit trail", "audit"],
];
export const head = (title, ...actions) => [row(h("h1", title), actions), h("nav", {"aria-label": "Operations"}, tabs(pages, title))];
export const toneOf = status => ({healthy: "good", unhealthy: "warning", lagging: "warning"})[status] ?? "bad";

/** How many more of these members may fail; below zero they are no quorum. */
export function spareCount(nodes) {
  const voters = nodes.filter(node => node.role !== "learner");
  return voters.filter(node => toneOf(node.status) !== "bad").length - Math.floor(voters.length / 2) - 1;
}

/** Calls `draw` with the node's state each second. Returns an element that tells when the node does not answer. */
function follow(signal, draw) {
  const place = h("div.stack");
  every(1000, signal, () => overview().then(({node}) => void draw(node), failure).then(problem => update(place, problem)));
  return place;
}

export async function members(_, signal) {
  let status = (await overview()).node.cluster;
  if (!status) return [head("Members"), note("warning", "This node is not part of a cluster", h("p", "See docs/reference/change-size.md to turn it into a cluster."))];
  const place = h("div.card");
  const ifSites = cell => (status.sites?.some(site => site.name !== "default") ? [cell] : []);
  const canLead = node => node.status === "healthy" || (node.status === "unhealthy" && node.problems?.length === 1 && node.problems[0].code === "disk_full");
  const cells = node => [`Node ${node.id}`, node.address, ...ifSites(node.site), roleOf(node), h(`span.${toneOf(node.status)}`, node.status), row(
    node.role === "follower" && canLead(node) && button("Make leader", async () => {
      await admin("POST", "/metadata/leadership", {to: node.id});
      tell(`Node ${node.id} is now the leader.`);
    }),
    node.role !== "learner" && replaceButton(node, status, "Replace"),
    dangerButton(
      "Remove", `Remove node ${node.id}`,
      `The node stops and cannot rejoin with its data. ${outlook(spareCount(status.nodes.filter(other => other !== node)))}`,
      () => admin("DELETE", `/metadata/nodes/${node.id}`)))];
  function draw({cluster}) {
    const {operation, nodes} = (status = cluster);
    update(
      place, table(["Member", "Address.wide", ...ifSites("Site.wide"), "Role", "State", "[Actions]"], nodes.map(cells)),
      operation && h("p.warning", `In progress: ${operation.kind === "set_voters" ? "a change of voters" : `${operation.kind} node ${operation.node}`}, ${operation.step}.`.replaceAll("_", " "),
        operation.snapshot_bytes ? ` ${Math.floor(100 * operation.snapshot_sent_bytes / operation.snapshot_bytes)}% of the snapshot has been sent.` : ""));
  }
  draw({cluster: status});
  const add = button("Add node", () => askForNode("Add a node", "Add", "/metadata/nodes", status), "primary");
  return [head("Members", button("Compare states", verify), add), follow(signal, draw), place];
}

const outlook = spare => (spare < 0 ? "Too few of the other nodes are running to form a quorum."
  : spare ? `The cluster can then tolerate the failure of ${counted(spare, "node")}.` : "The cluster will then stop if one more node fails.");

async function verify() {
  const {verdict, index, nodes} = await admin("POST", "/metadata/verify", {});
  const others = nodes.filter(node => !node.agrees).map(node => node.id).join(", ");
  const words = {equal: `All members have the same state at entry ${index}.`, incomplete: `No response from node ${others}.`, different: `The state differs on node ${others}.`};
  tell(words[verdict], verdict === "equal" ? "good" : "bad");
}

export const replaceButton = (node, status, text) =>
  button(text, () => askForNode(`Replace node ${node.id}`, "Replace", `/metadata/nodes/${node.id}/replace`, status));

function askForNode(title, verb, path, status) {
  const progress = h("p.quiet", {role: "status"});
  ask(title, [
    h("p", "First start the new node with an empty data directory, the cluster's secret and keys, and join: true (docs/reference/change-size.md)."),
    field("Id of the new node", "id", {type: "number", min: 1, required: true, value: Math.max(...status.nodes.map(node => node.id)) + 1}),
    field("Peer address", "address", {required: true, placeholder: "host:7000"}), progress,
  ], verb, async ({id, address}) => {
    fill(progress, "The node receives all data before it becomes a voter. This continues if you close the dialog.");
    await admin("POST", `${path}?timeout_ms=86400000`, {id: +id, address}).finally(() => fill(progress));
    tell(`Node ${id} is now a member.`);
  }, {then() {}});
}

export async function snapshots(_, signal) {
  const {node} = await overview();
  const [written, restored] = [h("div.stack"), h("div.stack")];
  function draw({snapshot, restore}) {
    update(written, progress(snapshot, "Written"));
    update(restored, progress(restore, "Restored"));
  }
  draw(node);
  const pathField = () => field("File", "path", {required: true, pattern: "/.+", hint: "A path on this node's machine, such as /var/lib/rustfs-metadata/monday.snap"});
  const create = form([
    pathField(), field("Include objects larger than 128 KiB", "data", {type: "checkbox", checked: true}),
  ], "Create snapshot", async ({path, data}) => update(written, progress(await admin("POST", "/metadata/snapshots", {path, with_data: !!data}), "Written")));
  const restore = form(pathField(), "Restore", ({path}) => ask("Restore a snapshot", [
    h("p", `All buckets, objects and users are replaced with those in ${path}. Everything written since then is lost.`),
    h("p", "The file is verified first. This command shows when it was created and what it contains:"), code(`rustfs-admin metadata snapshot inspect --path ${path}`),
    field("Type “restore”", "word", {required: true, pattern: "restore"}),
  ], "Restore", () => admin("POST", "/metadata/restores", {path})), {isDangerous: true});
  return [head("Snapshots"), follow(signal, draw), h(
    "div.columns", card("Create", null, h("p.quiet", "A snapshot is a full backup. Copy it to another machine. Also keep the configuration and its secrets, which a restore needs."), create, written),
    card("Restore", null, h("p.quiet", `A restore replaces the state of ${node.cluster ? "the whole cluster" : "this node"}.`), restore, restored))];
}

function progress(work, doneWord) {
  if (work?.state === "failed") return note("bad", `Failed: ${work.path}`, h("p", work.error));
  if (work?.state === "done") return note("good", `${doneWord}: ${work.path}`, work.index && h("p", bytes(work.bytes_done)),
    work.carries_master_key === false && h("p", "The file lacks the master key, so it does not count as a good backup. Keep a copy of master.key."),
    work.locked_keys && h("p", `Access keys that do not work without their master key: ${work.locked_keys}`),
    work.bodies_rescued && h("p", `Bodies taken from another place: ${work.bodies_rescued}`),
    work.loss_claim && h("p", `Claim that keeps the lost bodies if they come back: ${work.loss_claim}`),
    work.lost_count && h("p", `Objects without a body or a key: ${work.lost_count}`),
    work.lifecycle_paused && h("p", "Lifecycle is paused. Check the restored rules, then resume it on the Lifecycle page."));
  return work && [
    h("p", `${work.path}: ${work.phase ?? "writing"}, ${bytes(work.bytes_done)}`),
    h("progress", {"aria-label": work.path, ...work.bytes_total && {max: work.bytes_total, value: work.bytes_done}}),
  ];
}

export async function audit() {
  const rows = (await api("GET", "audit")).map(({time: when, message, fields: {action, by, "request-id": _, ...rest}}) => [
    time(when), action ?? message, by?.split(":").at(-1) ?? rest.access_key,
    Object.entries(rest).filter(([, value]) => value).map(pair => pair.join(": ")).join(" · "),
  ]);
  const place = h("div.card");
  const find = part => fill(place, table(["Time", "What", "Who.name", "Details.name.quiet"], rows.filter(cells => cells.join(" ").toLowerCase().includes(part.toLowerCase()))));
  return [
    head("Audit trail", button("Refresh", reload)),
    h("p.quiet", "Up to 1,000 events on this node since it started. Earlier events are in its log. Each node has its own audit trail."),
    h("input", {type: "search", placeholder: "Find", "aria-label": "Find", oninput: event => find(event.target.value)}), find(""),
  ];
}

/**
 * @typedef {{name: string, state: string, done?: number, unit?: string, pass_percent?: number, failures: number,
 *   last_success_age_ms?: number, last_error?: string, last_error_age_ms?: number}} WorkerStatus
 */

/** @param {unknown} _ @param {AbortSignal} signal */
export async function workers(_, signal) {
  const place = h("div.card");
  /** @param {number | undefined} age */
  const when = age => (age === undefined ? "–" : time(Date.now() - age));
  /** @param {WorkerStatus} worker */
  const progress = ({done, unit, pass_percent}) => [
    unit && (unit === "bytes" ? bytes(done) : `${unit}: ${number(done)}`), pass_percent !== undefined && `pass at ${pass_percent}%`,
  ].filter(Boolean).join(", ") || "–";
  /** @param {WorkerStatus} worker */
  const cells = worker => [
    [worker.name, worker.last_error && h("p.quiet", `Last error, ${when(worker.last_error_age_ms)}: ${worker.last_error}`)],
    h(["stuck", "failed"].includes(worker.state) ? "span.bad" : worker.state === "failing" ? "span.warning" : "span", worker.state),
    progress(worker), when(worker.last_success_age_ms), number(worker.failures)];
  const look = async () => update(place, table(
    ["Worker.name", "State", "Progress.wide", "Last success.wide", "Failures.number"], (await api("GET", "workers")).workers.map(cells)));
  await look();
  every(2000, signal, () => look().catch(error => update(place, failure(error))));
  return [head("Workers"), h("p.quiet", "This node's background work since it started. Workers on standby run only on the leader."), place];
}
