// The autopilot's plan and decisions, and the tenants that share this node (docs/admin-api.yaml).
import {admin, api, overview} from "./api.js";
import {head} from "./operations.js";
import {ask, button, card, code, every, facts, failure, field, h, note, number, table, thenReload, time, update} from "./ui.js";

/**
 * @typedef {{state: string, next: string, plan?: {voters: Record<string, number>, leader_sites: string[]}, plan_met?: boolean,
 *   paused_until?: string, spares: number[], slow_node?: number, decisions: {time: string, text: string}[]}} Autopilot
 */
/** @typedef {{kind: string, name: string, weight: number, in_flight: number, throttled: number}} Tenant */

/** @param {Autopilot | undefined} status */
export function* autopilotProblems(status) {
  if (!status) return;
  if (status.state === "paused") {
    yield note("warning", "The autopilot is paused", h("p", `No node is replaced until ${status.paused_until ? time(status.paused_until) : "it is resumed"}.`));
  }
  if (status.plan_met === false) yield note("warning", "The plan is not met", h("p", status.next));
  if (status.slow_node) {
    yield note("warning", `Node ${status.slow_node} is marked as slow`, h("p", "Check its disk and processor. The mark expires by itself."));
  }
}

let [throttledBefore, throttledAt] = [Infinity, 0];

/**
 * Warns for a minute after the count has grown.
 * @param {{throttled_requests: number, time: number}} state
 */
export function* tenantProblems({throttled_requests, time: now}) {
  if (throttled_requests > throttledBefore) throttledAt = now;
  throttledBefore = throttled_requests;
  if (now - throttledAt > 60) return;
  yield note("warning", "This node is throttling tenants", h("p", "It is overloaded. Requests beyond a tenant's share get SlowDown."), code("rustfs-admin tenant list"));
}

const pause = () => ask(
  "Pause the autopilot", field("How long", "hours", {options: [["2", "Two hours"], ["24", "A day"], ["", "Until it is resumed"]]}), "Pause",
  (/** @type {{hours: string}} */ {hours}) => admin("POST", "/autopilot/pause", hours ? {for_ms: Number(hours) * 3600000} : {}));

/** @param {Autopilot | undefined} status */
function details(status) {
  if (!status?.plan) {
    return card("The autopilot is off", null, h("p", "Give a cluster a plan, and it replaces dead voters with spares by itself."), code("rustfs-admin autopilot set --help"));
  }
  return [
    [...autopilotProblems(status)], card("Next step", null, h("p", status.next)),
    card("Plan", null, facts([
      ["Voters", Object.entries(status.plan.voters).map(([site, count]) => (site === "default" ? count : `${count} in ${site}`)).join(", ")],
      ["Leader", `in ${status.plan.leader_sites.join(", or else ") || "any site"}`], ["Healthy spares", status.spares.map(id => `node ${id}`).join(", ") || "none"],
    ])),
    card("Decisions", null, table(["Time", "Decision.name"], status.decisions.map(each => [time(each.time), each.text]), "None so far.")),
  ];
}

/** @param {unknown} _ @param {AbortSignal} signal */
export async function autopilot(_, signal) {
  const [action, place] = [h("div"), h("div.stack")];
  async function look() {
    /** @type {Autopilot | undefined} */
    const status = (await overview()).node.cluster?.autopilot;
    const resume = button("Resume", thenReload(() => admin("POST", "/autopilot/resume", {})), "primary");
    update(action, status?.plan && (status.state === "paused" ? resume : button("Pause", pause)));
    update(place, details(status));
  }
  await look();
  every(1000, signal, () => look().catch(error => update(place, failure(error))));
  return [head("Autopilot", action), place];
}

/** @param {unknown} _ @param {AbortSignal} signal */
export async function tenants(_, signal) {
  const place = h("div.card");
  /** @param {Tenant} tenant */
  const cells = ({name, kind, weight, in_flight, throttled}) =>
    [name, kind, number(weight), number(in_flight), h(throttled ? "span.warning" : "span", number(throttled))];
  const look = async () => update(place, table(
    ["Tenant.name", "Kind.wide", "Weight.number", "In flight.number", "Throttled.number"], (await api("GET", "tenants")).tenants.map(cells),
    "No tenant is active on this node."));
  await look();
  every(2000, signal, () => look().catch(error => update(place, failure(error))));
  return [head("Tenants"), h("p.quiet", "Under overload, tenants share a node by their weights. The counts are this node's requests."), place];
}
