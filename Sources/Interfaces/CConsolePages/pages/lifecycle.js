// The lifecycle rules of a bucket. One rule is changed at a time, and the others are sent back as they came.
import {all, checkUnchanged, s3, unless, versioningOf, write, xml} from "./api.js";
import {confirmed, editingCard} from "./editing.js";
import {preview} from "./lifecycle-preview.js";
import {actionsInWords, coversAllKeys, filterInWords, isEditable, ruleDocument, ruleFields, valuesOf} from "./lifecycle-rule.js";
import {ask, button, dangerButton, h, row, table} from "./ui.js";

/** @typedef {import("./editing.js").Values} Values */

const sizeHeader = "x-amz-transition-default-minimum-object-size";

/** @param {Element} element @returns {string} */
const verbatim = element => xml(element.tagName, element.children.length ? [...element.children].map(verbatim) : element.textContent);

/** @param {string} bucket @param {Values} rule */
async function confirmRule(bucket, rule) {
  const [expiresObjects, expiresVersions] = [rule.Days || rule.Date, rule.NoncurrentDays || rule.NewerNoncurrentVersions];
  const deletes = expiresObjects || expiresVersions || rule.DaysAfterInitiation || rule.ExpiredObjectDeleteMarker;
  if (rule.Status !== "Enabled" || !(deletes || coversAllKeys(rule))) return;
  const isOverdue = Date.parse(rule.Date) <= Date.now();
  const isFinal = expiresVersions || (expiresObjects && await versioningOf(bucket) !== "Enabled");
  const counting = new AbortController();
  try {
    await confirmed(coversAllKeys(rule) ? `This rule covers all keys in ${bucket}` : isOverdue ? "This rule's date has passed" : "What this rule deletes", [
      `Applies to: ${filterInWords(rule)}. ${actionsInWords(rule)}`,
      isOverdue ? "All matching objects expire now, and so will those written later." : "It takes effect within seconds, also for what is already stored.",
      ...deletes ? await preview(bucket, rule, counting.signal) : [],
      isFinal ? "What it deletes cannot be recovered." : expiresObjects && "Expired objects are kept as old versions, unless another rule deletes those.",
    ], "Apply rule");
  } finally {
    counting.abort();
  }
}

/** @param {string} bucket */
export const lifecycleCard = bucket => editingCard("Lifecycle", async saved => {
  const what = {bucket, lifecycle: true};
  const load = () => s3("GET", what).catch(unless("NoSuchLifecycleConfiguration"));
  const stored = await load();
  const rules = stored ? all(stored.responseXML, "Rule") : [];

  /** @param {number} index @param {string[]} replacement */
  async function replace(index, ...replacement) {
    const documents = rules.map(verbatim);
    documents.splice(index, 1, ...replacement);
    checkUnchanged(stored?.responseText, (await load())?.responseText);
    if (documents.length) await write("PUT", what, xml("LifecycleConfiguration", documents), {[sizeHeader]: stored?.getResponseHeader(sizeHeader)});
    else await s3("DELETE", what);
  }

  /** @param {string} title @param {number} index @param {Values} rule */
  const edit = (title, index, rule) => ask(title, ruleFields(rule), "Save", async (/** @type {Values} */ values) => {
    const document = ruleDocument(values);
    await confirmRule(bucket, values);
    await replace(index, document);
  }, {isDangerous: false, then: saved});

  const rows = rules.map((element, index) => {
    const [rule, canEdit] = [valuesOf(element), isEditable(element)];
    return [
      [rule.ID, rule.Status !== "Enabled" && [" ", h("span.badge.quiet", "disabled")]], filterInWords(rule),
      canEdit ? actionsInWords(rule) : "This form cannot edit this rule. Use an S3 client.",
      row(
        canEdit && button("Edit", () => edit("Edit the rule", index, rule)),
        dangerButton("Delete", `Delete the rule ${rule.ID}`, "What it has already deleted does not come back.", () => replace(index), saved)),
    ];
  });
  return [
    h("p.quiet", "Rules delete old objects, old versions and unfinished uploads, or move objects to an outside store. With versioning, an expired object is kept as an old version."),
    table(["Rule.name", "Applies to.name", "What it does.name", "[Actions]"], rows, "No rules."),
    row(button("Add rule", () => edit("Add a rule", rules.length, {}))),
  ];
});
