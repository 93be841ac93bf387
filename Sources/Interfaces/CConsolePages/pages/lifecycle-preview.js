// What a lifecycle rule would delete, before it is saved.
import {api, xml} from "./api.js";
import {ruleDocument} from "./lifecycle-rule.js";
import {bytes, card, counted, fill, h, table, update} from "./ui.js";

/** @typedef {import("./editing.js").Values} Values */
/** @typedef {{action: string, key: string}} Item */

const exampleCountMax = 5;
const dayCountMax = 36500;
const nouns = {objects: "object", noncurrent_versions: "old version", delete_markers: "delete marker", uploads: "unfinished upload"};
/** @type {Record<string, string>} */
const outcomes = {
  delete: "Deleted", add_delete_marker: "Becomes an old version", delete_version: "Old version deleted",
  remove_delete_marker: "Delete marker removed", abort_upload: "Upload discarded",
};

/** @param {Record<string, number>} totals @param {boolean} isComplete */
function inWords(totals, isComplete) {
  const found = Object.entries(nouns).filter(([name]) => totals[name]).map(([name, noun]) => counted(totals[name], noun)).join(", ");
  return [
    found ? `Expires ${isComplete ? "" : "at least "}${found}.` : isComplete && "Nothing expires.",
    totals.bytes && `That deletes ${bytes(totals.bytes)}.`, totals.locked && `Object lock keeps ${counted(totals.locked, "version")}.`,
    !isComplete && `Checked ${counted(totals.scanned, "item")} so far…`,
  ].filter(Boolean).join(" ");
}

/**
 * Resolves with the first page's findings, and keeps counting until the signal.
 * @param {string} title @param {Record<string, unknown>} request @param {AbortSignal} signal
 */
async function pass(title, request, signal) {
  const [summary, examples, problem] = [h("p"), h("div"), h("p.bad", {role: "alert"})];
  /** @type {Record<string, number>} */
  const totals = {};
  /** @type {Item[]} */
  const items = [];
  async function addPage() {
    const page = await api("POST", "lifecycle/preview", {...request, limit: exampleCountMax - items.length}, signal);
    for (const [name, count] of Object.entries({...page.totals, scanned: page.scanned, locked: page.locked})) totals[name] = (totals[name] ?? 0) + Number(count);
    items.push(...page.items);
    fill(summary, inWords(totals, !page.next));
    if (items.length) update(examples, table(["For example.name", "What happens"], items.map(item => [item.key, outcomes[item.action]])));
    request = {...request, at: page.at, in_days: undefined, after: page.next};
  }
  async function addRest() {
    while (request.after) await addPage();
  }
  await addPage();
  addRest().catch(error => fill(problem, `The count stopped early. ${error.message}`));
  return card(title, null, summary, examples, problem);
}

/**
 * One pass now, and one when all that is stored is old enough. Rejects if the rule is invalid.
 * @param {string} bucket @param {Values} rule @param {AbortSignal} signal @returns {Promise<Element[]>}
 */
export function preview(bucket, rule, signal) {
  const deletions = Object.fromEntries(Object.entries(rule).filter(([name]) => !name.includes("Transition.")));
  const request = {bucket, rules: xml("LifecycleConfiguration", [ruleDocument(deletions)])};
  const untilDate = rule.Date ? (Date.parse(rule.Date) - Date.now()) / 86400000 : 0;
  const wait = Math.max(+rule.Days, +rule.NoncurrentDays, +rule.DaysAfterInitiation, untilDate);
  // Deadlines are rounded up to midnight.
  const days = Math.min(Math.floor(wait) + 1, dayCountMax);
  const passes = [pass("Right away", request, signal)];
  if (wait > 0) passes.push(pass(`Within ${counted(days, "day")}, of what is stored now`, {...request, in_days: days}, signal));
  return Promise.all(passes).catch(error => {
    if (error.status === 400 || error.status === 401) throw error;
    const cause = error.code === "AccessDenied" ? "That needs permission to set rules, and to list all versions and uploads." : error.message;
    return [h("p.warning", `What this rule would delete cannot be shown. ${cause}`)];
  });
}
