// One lifecycle rule: as XML, in words, and as a form.
import {all, text, xml} from "./api.js";
import {button, bytes, counted, field, h, row} from "./ui.js";

/** @typedef {import("./editing.js").Values} Values */

const leaves = [
  "ID", "Status", "Prefix", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "Days", "Date", "ExpiredObjectDeleteMarker", "NoncurrentDays",
  "NewerNoncurrentVersions", "DaysAfterInitiation",
];
/**
 * The elements of each kind of transition, with their labels.
 * @type {Record<string, Record<string, string>>}
 */
const transitions = {
  Transition: {Days: "Move after (days)", Date: "Or move from (UTC)", StorageClass: "To storage class"},
  NoncurrentVersionTransition: {NoncurrentDays: "Move after (days)", NewerNoncurrentVersions: "Except the newest", StorageClass: "To storage class"},
};
const known = [
  ...leaves, ...Object.keys(transitions), "StorageClass", "Filter", "And", "Tag", "Key", "Value", "Expiration", "NoncurrentVersionExpiration",
  "AbortIncompleteMultipartUpload",
];

/**
 * Whether the form would keep all of the rule. Its fields drop line breaks.
 * @param {Element} rule
 */
export const isEditable = rule => all(rule, "*").every(each => known.includes(each.tagName) && (each.children.length || !/[\r\n]/.test(each.textContent)));

/**
 * The values have the names of their elements. Tags are Key0, Value0, Key1, …, and transitions are Transition.0.Days, …
 * @param {Element} rule @returns {Values}
 */
export function valuesOf(rule) {
  /** @param {Element} parent @param {string[]} names */
  const read = (parent, names, prefix = "") => names.map(name => [prefix + name, text(parent, name).slice(0, name === "Date" ? 10 : undefined)]);
  // A transition's days must never be taken for those of an expiration.
  const rest = /** @type {Element} */ (rule.cloneNode(true));
  const moves = [...rest.children].filter(each => each.tagName in transitions);
  for (const move of moves) move.remove();
  return Object.fromEntries([
    ...read(rest, leaves), ...moves.flatMap((move, index) => read(move, Object.keys(transitions[move.tagName]), `${move.tagName}.${index}.`)),
    ...all(rule, "Tag").flatMap((tag, index) => ["Key", "Value"].map(name => [name + index, text(tag, name)])),
  ]);
}

/** @param {Values} rule @param {string} kind @returns {Values[]} */
const transitionsOf = (rule, kind) => Object.keys(rule).filter(name => name.startsWith(`${kind}.`) && name.endsWith(".StorageClass"))
  .map(name => Object.fromEntries(Object.keys(transitions[kind]).map(leaf => [leaf, rule[name.replace("StorageClass", leaf)]])));

/** @param {Values} rule */
const tagsOf = rule => Object.keys(rule).filter(name => name.startsWith("Key")).map(name => [rule[name], rule[name.replace("Key", "Value")]]);

/** @param {Values} rule */
export const coversAllKeys = rule => !rule.Prefix && !tagsOf(rule).length;

/** @param {Values} rule */
export const filterInWords = rule => [
  rule.Prefix && `keys that begin with “${rule.Prefix}”`, ...tagsOf(rule).map(tag => `tag ${tag.join("=")}`),
  rule.ObjectSizeGreaterThan && `larger than ${bytes(+rule.ObjectSizeGreaterThan)}`,
  rule.ObjectSizeLessThan && `smaller than ${bytes(+rule.ObjectSizeLessThan)}`,
].filter(Boolean).join(", ") || "the whole bucket";

/** @param {Values} rule */
export function actionsInWords(rule) {
  /** @param {string} days */
  const after = days => days && ` after ${counted(+days, "day")}`;
  /** @param {Values} action */
  const except = action => action.NewerNoncurrentVersions && `, except the newest ${action.NewerNoncurrentVersions}`;
  const kept = except(rule);
  return [
    ...transitionsOf(rule, "Transition").map(move => `Moves objects to ${move.StorageClass}${after(move.Days)}${move.Date && ` from ${move.Date} on`}.`),
    ...transitionsOf(rule, "NoncurrentVersionTransition").map(move => `Moves old versions to ${move.StorageClass}${after(move.NoncurrentDays)}${except(move)}.`),
    rule.Days && `Expires objects${after(rule.Days)}.`, rule.Date && `Expires objects from ${rule.Date} on.`,
    (rule.NoncurrentDays || kept) && `Deletes old versions${after(rule.NoncurrentDays)}${kept}.`,
    rule.ExpiredObjectDeleteMarker === "true" && "Removes delete markers that have no versions left.",
    rule.DaysAfterInitiation && `Discards unfinished uploads${after(rule.DaysAfterInitiation)}.`,
  ].filter(Boolean).join(" ");
}

/**
 * Throws for values that make no rule.
 * @param {Values} rule @returns {string}
 */
export function ruleDocument(rule) {
  /** @param {Values} values */
  const elements = (values, names = Object.keys(values)) =>
    names.filter(name => values[name]).map(name => xml(name, name === "Date" ? `${values.Date}T00:00:00Z` : values[name]));
  /** @param {string[]} names */
  const given = (...names) => elements(rule, names);
  const conditions = [
    ...tagsOf(rule).map(([key, value]) => xml("Tag", [xml("Key", key), xml("Value", value)])), ...given("ObjectSizeGreaterThan", "ObjectSizeLessThan")];
  const actions = {
    Expiration: given("Days", "Date", "ExpiredObjectDeleteMarker"), NoncurrentVersionExpiration: given("NoncurrentDays", "NewerNoncurrentVersions"),
    AbortIncompleteMultipartUpload: given("DaysAfterInitiation"),
  };
  if (!actionsInWords(rule)) throw new Error("The rule does nothing. Fill in at least one action.");
  if (actions.Expiration.length > 1) throw new Error("For current objects, choose only one of days, a date and removing delete markers.");
  if (conditions.length && (rule.DaysAfterInitiation || rule.ExpiredObjectDeleteMarker)) {
    throw new Error("Unfinished uploads and delete markers have no tags or size. Give them a rule of their own.");
  }
  conditions.unshift(...given("Prefix"));
  return xml("Rule", [
    given("ID", "Status"), xml("Filter", conditions.length > 1 ? [xml("And", conditions)] : conditions),
    Object.entries(actions).map(([name, parts]) => parts.length && xml(name, parts)),
    Object.keys(transitions).flatMap(kind => transitionsOf(rule, kind).map(move => xml(kind, elements(move)))),
  ]);
}

/** @param {Values} rule @param {string} kind */
function transitionFields(rule, kind) {
  const buttons = row(button("Add transition", () => add({}).control.focus()));
  const list = h("div.stack.whole", buttons);
  /** @type {Record<string, object>} */
  const options = {Date: {type: "date"}, StorageClass: {required: true, placeholder: "That of an outside store"}};
  let count = 0;
  /** @param {Values} move */
  function add(move) {
    const prefix = `${kind}.${count++}.`;
    const fields = Object.entries(transitions[kind]).map(([name, label]) =>
      field(label, prefix + name, {value: move[name], ...options[name] ?? {type: "number", min: 0}}));
    const line = h("div.fields", fields);
    line.append(row(button("Remove transition", () => line.remove())));
    buttons.before(line);
    return fields[0];
  }
  transitionsOf(rule, kind).forEach(add);
  return list;
}

/** @param {Values} rule */
export function ruleFields(rule) {
  /** @param {string} label @param {string} name */
  const input = (label, name, options = {}) => field(label, name, {value: rule[name], ...options});
  const count = {type: "number", min: 1};
  const tagButtons = row(button("Add tag", () => addTag().control.focus()));
  const filter = h(
    "fieldset", h("legend", "Applies to"), h("div.whole", input("Keys begin with", "Prefix", {hint: "Such as logs/. Leave empty for all keys"})),
    input("Larger than (bytes)", "ObjectSizeGreaterThan", {...count, min: 0}), input("Smaller than (bytes)", "ObjectSizeLessThan", count), tagButtons);
  let tagCount = 0;
  function addTag() {
    const key = input("Tag key", `Key${tagCount}`, {required: true});
    const line = h("div.fields.whole", key, input("Tag value", `Value${tagCount++}`));
    line.append(row(button("Remove tag", () => line.remove())));
    tagButtons.before(line);
    return key;
  }
  tagsOf(rule).forEach(addTag);
  return [
    h("div.fields", input("Name", "ID", {required: true, maxlength: 255}), input("State", "Status", {options: ["Enabled", "Disabled"]})), filter,
    h("fieldset", h("legend", "Current objects"), input("Expire after (days)", "Days", count), input("Or expire from (UTC)", "Date", {type: "date"}),
      row(input("Or remove delete markers that have no versions left", "ExpiredObjectDeleteMarker",
        {type: "checkbox", value: "true", checked: rule.ExpiredObjectDeleteMarker === "true"})), transitionFields(rule, "Transition")),
    h("fieldset", h("legend", "Old versions"), input("Delete after (days)", "NoncurrentDays", {...count, hint: "Counted from when it was replaced"}),
      input("Always keep the newest", "NewerNoncurrentVersions", {...count, max: 100}), transitionFields(rule, "NoncurrentVersionTransition")),
    h("fieldset", h("legend", "Unfinished uploads"), input("Discard after (days)", "DaysAfterInitiation", count)),
  ];
}
