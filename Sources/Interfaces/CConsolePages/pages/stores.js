// Outside stores, and where a bucket keeps its large objects (docs/admin-api.yaml).
import {admin, api, escaped, session} from "./api.js";
import {editingCard} from "./editing.js";
import {head} from "./operations.js";
import {button, bytes, card, counted, every, facts, failure, field, form, h, later, note, number, show, table, time, update} from "./ui.js";

/** @typedef {{copies: number, bytes: number}} Copies */
/** @typedef {{finished: string, copies: number, missing: number, damaged: number, stray: number, findings: Record<string, string>[]}} Scrub */
/**
 * @typedef {{name: string, configured: boolean, storage_class?: string, health: string, problem?: string, live: Copies, released: Copies,
 *   corrupt_reads: number, latency_microseconds?: number, collector_problem?: string, scrub?: Scrub}} Store
 */
/** @typedef {{pending: number, pending_bytes: number, buckets: string[], problem?: string}} Moves */
/** @typedef {{default_place: string, in_charge: boolean, stores: Store[], cache: Record<string, number>, moves: Moves}} Outside */

const guide = () => h("small", "See docs/troubleshooting/outside-store.md");

/** @param {string} place */
const placeInWords = place => (place === "local" ? "The nodes' disks" : place);

/** @param {Scrub} scrub */
const scrubInWords = ({missing, damaged, stray}) =>
  Object.entries({missing, damaged, stray}).filter(([, count]) => count).map(([kind, count]) => counted(count, `${kind} segment`)).join(", ") || "No findings";

/** @param {Moves} moves */
const movesInWords = ({pending, pending_bytes, buckets}) =>
  `${counted(pending, "body", "bodies")} (${bytes(pending_bytes)})${buckets.length ? `, with more to come from ${buckets.join(", ")}` : ""}`;

/** @param {Outside} [outside] */
export function* storeProblems(outside) {
  for (const {name, problem, collector_problem, corrupt_reads, scrub} of outside?.stores ?? []) {
    if (problem) {
      yield note("bad", `This node cannot use the outside store ${name}`, h("p", problem), h("p", "Only its large objects are affected."), guide());
    } else if (collector_problem) {
      yield note("warning", `Deleted objects are not being removed from ${name}`, h("p", collector_problem), guide());
    }
    if (scrub?.missing || scrub?.damaged) {
      yield note("bad", `The outside store ${name} has lost data`, h("p", `The last scrub found ${scrubInWords(scrub)}.`), guide());
    } else if (corrupt_reads) {
      yield note("warning", `${counted(corrupt_reads, "read")} of ${name} found a missing or damaged segment since this node started`, guide());
    }
  }
  if (outside?.moves.problem) yield note("warning", "Moves of large objects are being retried", h("p", outside.moves.problem), guide());
}

/** @param {Scrub} scrub */
const findings = scrub => [
  h("p", `${scrubInWords(scrub)}. The scrub checked ${counted(scrub.copies, "body", "bodies")} and ended at ${time(scrub.finished)}.`),
  table(["Finding", "Object or claim.name", "Segment.name"], scrub.findings.map(({kind, object, claim, key}) => [kind, object ?? claim ?? "–", key]), ""),
];

/** @param {{steps: Record<string, string>[]}} check */
const steps = check => table(["Step", "Result", "Detail.name"], check.steps.map(({name, outcome, detail}) =>
  [name, h(`span.${{passed: "good", failed: "bad"}[outcome] ?? "warning"}`, outcome), detail]));

/** @param {Store} store */
const cells = ({name, storage_class, health, problem, live, released, latency_microseconds: latency, scrub}) => [
  name, storage_class ?? "–", h(`span.badge.${problem ? "bad" : health === "ok" ? "good" : "quiet"}`, health.replace("_", " ")),
  number(live.copies), bytes(live.bytes), bytes(released.bytes), latency === undefined ? "–" : `${number(latency / 1000)} ms`,
  scrub ? scrubInWords(scrub) : "–",
];

/** @param {Outside} outside */
function figures(outside) {
  const {capacity_bytes, bytes: cached, hits, misses} = outside.cache;
  const columns = ["Store.name", "Class.wide", "Health", "Bodies.number.wide", "Size.number", "To delete.number.wide", "Latency.number.wide", "Last scrub.wide"];
  return [
    ...storeProblems(outside), card("Stores", null, table(columns, outside.stores.map(cells))),
    h("div.columns",
      card("Placement", null, facts([["Default place", placeInWords(outside.default_place)], ["Pending moves", movesInWords(outside.moves)]])),
      card("Cache of this node", null, facts([
        ["Size", capacity_bytes ? `${bytes(cached)} of ${bytes(capacity_bytes)}` : "Off"],
        ["Hits", hits + misses && `${number(100 * hits / (hits + misses))}% of ${counted(hits + misses, "block")}`]]))),
    outside.stores.map(({name, scrub}) => scrub && scrub.findings.length > 0 && card(`Findings in ${name}`, null, findings(scrub))),
    !outside.in_charge && h("p.quiet", "The leader moves, deletes and scrubs bodies. Its console shows problems with that work."),
  ];
}

/** @param {Store} store */
const actions = ({name, configured}) => configured && [
  button(`Check ${name}`, () => show(`Check of ${name}`, later(() => admin("POST", `/stores/${name}/check`, {}).then(steps)))),
  button(`Scrub ${name}`, () => show(`Scrub of ${name}`, later(() => admin("POST", `/stores/${name}/scrub`, {}).then(findings)))),
];

/** @param {unknown} _ @param {AbortSignal} signal */
export async function stores(_, signal) {
  /** @type {Outside} */
  const outside = await api("GET", "stores");
  if (!outside.stores.length) {
    return [head("Outside stores"), h("div.card", h("p", "No outside store is configured, so every node keeps all large objects."), h("small", "See docs/reference/outside-store.md"))];
  }
  const shown = h("div.stack", figures(outside));
  every(2000, signal, async () => update(shown, await api("GET", "stores").then(figures, failure)));
  return [head("Outside stores", outside.stores.map(actions)), shown];
}

/** @param {string} bucket */
export const placeCard = bucket => session?.may_administer && editingCard("Place", async saved => {
  /** @type {Outside} */
  const outside = await api("GET", "stores");
  if (!outside.stores.length) return h("p.quiet", "Objects are kept on the nodes' disks. No outside store is configured.");
  const path = `/buckets/${escaped(bucket)}/place`;
  const {place, moves} = await admin("GET", path);
  const names = ["local", ...outside.stores.filter(store => store.configured || store.name === place).map(store => store.name)];
  const options = [["default", `Default: ${placeInWords(outside.default_place)}`], ...names.map(name => [name, placeInWords(name)])];
  return form([
    field("Objects larger than 128 KiB go to", "place", {options, value: place, hint: "Unless their storage class belongs to a store"}),
    field("Also move all existing objects", "move", {type: "checkbox"}),
    moves.pending + moves.buckets.length > 0 && h("p", `On their way there: ${movesInWords(moves)}.`),
  ], "Save", (/** @type {import("./editing.js").Values} */ values) => admin("POST", path, {in: values.place, move: !!values.move}).then(saved));
});
