// Quotas of buckets and accounts (docs/admin-api.yaml).
import {admin, escaped, session} from "./api.js";
import {editingCard} from "./editing.js";
import {head} from "./operations.js";
import {ask, button, bytes, counted, field, form, h, link, note, number, row, table} from "./ui.js";

/** @typedef {import("./editing.js").Values} Values */
/**
 * @typedef {{scope: string, name: string, max_bytes?: number, max_objects?: number, used_bytes?: number, used_objects?: number,
 *   max_metadata_bytes?: number, allowance_bytes?: number, used_metadata_bytes?: number, used_request_bytes?: number, counting?: boolean}} Quota
 */

/**
 * Largest first.
 * @type {Record<string, number>}
 */
const units = {TiB: 2 ** 40, TB: 1e12, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, B: 1};

/**
 * Of the limit that is closest.
 * @param {Quota} quota
 */
const usedShare = quota => Math.max(...[
  [quota.used_bytes, quota.max_bytes], [quota.used_objects, quota.max_objects],
  [quota.used_metadata_bytes, quota.allowance_bytes], [quota.used_request_bytes, quota.allowance_bytes],
].map(([used = 0, limit = Infinity]) => (limit ? used / limit : 1)));

/** @param {Quota} quota */
const useInWords = quota => [
  quota.max_bytes !== undefined && `${bytes(quota.used_bytes)} of ${bytes(quota.max_bytes)}`,
  quota.max_objects !== undefined && `${number(quota.used_objects)} of ${counted(quota.max_objects, "object")}`,
  quota.allowance_bytes !== undefined && `metadata ${quota.counting ? "at least " : ""}${bytes(quota.used_metadata_bytes)} of ${bytes(quota.allowance_bytes)}`,
  quota.used_request_bytes && `request ids ${bytes(quota.used_request_bytes)} of ${bytes(quota.allowance_bytes)}`,
].filter(Boolean).join(", ");

/** @param {Quota} quota */
function use(quota) {
  const share = usedShare(quota);
  return [useInWords(quota), " ", share >= 1 ? h("span.badge.bad", "full") : share >= 0.9 && h("span.badge.warning", "almost full")];
}

/** @param {Quota[]} [nearLimit] */
export function* quotaProblems(nearLimit) {
  if (!nearLimit?.length) return;
  yield note(
    "warning", `${counted(nearLimit.length, "quota is", "quotas are")} at least 90% used`,
    nearLimit.slice(0, 5).map(quota => h("p", `The ${quota.scope} ${quota.name}: `, use(quota))),
    h("p", "Writes that exceed a quota are refused. Delete objects or old versions, or raise the quota."), link("Show quotas", "quotas"));
}

/** @type {Record<string, string>} */
const resources = {iam_bytes: "users, keys and policies", recent_request_bytes: "recent request ids", lasting_request_bytes: "lasting request ids"};

/**
 * @param {{accounts_near_limit?: {account: string, resource: string, used: number, limit: number}[], waiting_for_memory?: number, part_tasks?: number}} state
 */
export function* limitProblems({accounts_near_limit: accounts, waiting_for_memory: waiting, part_tasks: tasks = 0}) {
  if (accounts?.length) {
    yield note(
      "warning", `${counted(accounts.length, "account limit is", "account limits are")} at least 90% used`,
      accounts.slice(0, 5).map(({account, resource, used, limit}) => {
        const amount = resource.endsWith("_bytes") ? bytes : number;
        return h("p", `The ${resources[resource] ?? resource} of ${account}: ${amount(used)} of ${amount(limit)}`);
      }));
  }
  if (waiting) {
    yield note(
      "warning", `${counted(waiting, "request waits", "requests wait")} for memory on this node`,
      h("p", "An account has used up its share. If this lasts, look for slow clients or raise s3.limits.max_buffer_bytes."));
  }
  if (tasks >= 100) {
    yield note("warning", `At least ${number(tasks)} objects wait for background work on their parts`, h("p", "The space of deleted ones is not free yet."));
  }
}

/** @param {Quota} [quota] */
function limitFields(quota) {
  const size = quota?.max_bytes;
  const allowance = quota?.max_metadata_bytes;
  const unit = Object.keys(units).find(name => size && size % units[name] === 0) ?? "GB";
  const limit = {type: "number", min: 0, placeholder: "No limit"};
  return h(
    "div.fields", field("Size", "size", {...limit, step: "any", value: size && size / units[unit]}),
    field("Unit", "unit", {options: Object.keys(units).reverse(), value: unit}), field("Objects", "objects", {...limit, value: quota?.max_objects}),
    field("Metadata in MiB", "metadata", {...limit, placeholder: "Default", step: "any", value: allowance && allowance / units.MiB}));
}

/**
 * Sends only the limits that differ from those shown, so that someone else's change to another one stays.
 * @param {Quota} shown @param {Values} values
 */
async function save(shown, {size, unit, objects, metadata}) {
  const limits = [
    ["max_bytes", size ? Math.round(+size * units[unit]) : null, shown.max_bytes], ["max_objects", objects ? +objects : null, shown.max_objects],
    ["max_metadata_bytes", metadata ? Math.round(+metadata * units.MiB) : null, shown.max_metadata_bytes],
  ];
  const changed = limits.filter(([, wanted, old = null]) => wanted !== old);
  if (!changed.length) throw new Error("No limit has changed.");
  if (changed.some(([, wanted]) => !Number.isSafeInteger(wanted ?? 0))) throw new Error("That limit is too large. Leave the field empty for no limit.");
  await admin("POST", "/quotas", {[shown.scope]: shown.name, ...Object.fromEntries(changed)});
}

const about = () => h("p.quiet", "Writes that would exceed a limit are refused. The size includes old versions and unfinished uploads.");

/** @param {string} bucket */
export const quotaCard = bucket => session?.may_administer && editingCard("Quota", async saved => {
  const info = await admin("GET", `/buckets/${escaped(bucket)}/info`);
  return form([
    about(), h("p", "In use: ", info.quota ? use(info.quota) : `${bytes(info.bytes)}, ${counted(info.objects, "object")}`),
    info.account_quota && h("p", "In the whole account: ", use(info.account_quota)), limitFields(info.quota),
  ], "Save", (/** @type {Values} */ values) => save(info.quota ?? {scope: "bucket", name: bucket}, values).then(saved));
});

const add = () => ask("Add a quota", [
  field("For", "scope", {options: [["bucket", "A bucket"], ["account", "All buckets of an account"]]}), field("Name", "name", {required: true}), limitFields(),
], "Save", (/** @type {Values} */ values) => save({scope: values.scope, name: values.name.trim()}, values));

/** @param {Quota} quota */
const edit = quota => ask(
  `Quota of ${quota.name}`, [h("p.quiet", "Empty all limits to remove the quota."), limitFields(quota)], "Save",
  (/** @type {Values} */ values) => save(quota, values));

export async function quotas() {
  /** @type {Quota[]} */
  const found = (await admin("GET", "/quotas")).quotas;
  const rows = found.sort((left, right) => usedShare(right) - usedShare(left))
    .map(quota => [quota.name, quota.scope, use(quota), row(button("Edit", () => edit(quota)))]);
  return [head("Quotas", button("Add quota", add, "primary")), about(), h("div.card", table(["Name.name", "Kind", "In use", "[Actions]"], rows, "No quotas."))];
}
