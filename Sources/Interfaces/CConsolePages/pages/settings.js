// The settings of a bucket. Those in this file are each a form beside the document that it makes.
//
// A setting has a `title`, what it is `about`, and the `resource` of S3 that keeps it. Its document is a list of rules:
// `parse` makes them of the stored one, `fields` are the form of one, and `document` writes all (nothing: it is deleted).
// `item` names a rule where there can be several. A new setting is one more of these in `forms`.
import {all, checkUnchanged, keyText, read, record, s3, session, text, unless, write, xml} from "./api.js";
import {bucketHead, versioningDocument} from "./buckets.js";
import {encryption} from "./encryption.js";
import {lifecycleCard} from "./lifecycle.js";
import {bucketLockCard} from "./lock.js";
import {checkBucketPolicy, policyEditor} from "./policies.js";
import {quotaCard} from "./quotas.js";
import {placeCard} from "./stores.js";
import {button, card, code, dangerButton, field, fill, form, go, h, later, pagedTable, row, tell, time} from "./ui.js";

const joined = (node, name) => all(node, name).map(each => each.textContent).join(" ");
const elements = (name, words) => words.split(/[\s,]+/).filter(Boolean).map(word => xml(name, word));

const versioning = {
  title: "Versioning", resource: "versioning",
  about: "Old versions let you undelete objects and look back. They take space until they are deleted.",
  parse: stored => [{Status: text(stored, "Status") || "Off"}],
  fields: ({Status}) => [["State", "Status", {options: [Status === "Off" ? "Off" : "Suspended", "Enabled"]}]],
  document: ([{Status}]) => (Status === "Off" ? xml("VersioningConfiguration", []) : versioningDocument(Status)),
};

export const tags = {
  title: "Tags", resource: "tagging", item: "Tag",
  parse: stored => all(stored, "Tag").map(record),
  fields: () => [["Key", "Key", {required: true}], ["Value", "Value"]],
  document: rules => rules.length && xml("Tagging", [xml("TagSet", rules.map(tag => xml("Tag", [xml("Key", tag.Key), xml("Value", tag.Value)])))]),
};

const corsLists = ["AllowedOrigin", "AllowedMethod", "AllowedHeader", "ExposeHeader", "MaxAgeSeconds"];
const cors = {
  title: "CORS", resource: "cors", item: "Rule",
  about: "Controls which web pages from other origins may use the bucket. It grants no permissions. Separate values with spaces.",
  parse: stored => all(stored, "CORSRule").map(rule => Object.fromEntries(["ID", ...corsLists].map(name => [name, joined(rule, name)]))),
  fields: () => [
    ["Origins", "AllowedOrigin", {required: true, placeholder: "https://www.example.com"}],
    ["Methods", "AllowedMethod", {required: true, value: "GET HEAD"}], ["Request headers", "AllowedHeader", {value: "*"}],
    ["Exposed headers", "ExposeHeader", {value: "ETag"}], ["Seconds to cache", "MaxAgeSeconds", {type: "number", min: 0}],
  ],
  document: rules => rules.length && xml("CORSConfiguration", rules.map(rule =>
    xml("CORSRule", [rule.ID && xml("ID", rule.ID), ...corsLists.map(name => elements(name, rule[name]))]))),
};

const notifications = {
  title: "Notifications", resource: "notification", item: "Rule",
  about: "Controls which changes are sent to a webhook. Webhooks are defined in the nodes' configuration (notifications.webhooks).",
  parse: stored => [...stored.documentElement.children].map(rule => ({
    Id: text(rule, "Id"), Queue: rule.querySelector("Queue, Topic, CloudFunction").textContent, Event: joined(rule, "Event"),
    ...Object.fromEntries(all(rule, "FilterRule").map(record).map(({Name, Value}) => [Name.toLowerCase(), Value])),
  })),
  fields: ({Queue = []}) => [
    ["Webhook", "Queue", {required: true, options: [...new Set(session.webhooks.concat(Queue))].map(arn => [arn, arn.split(":")[4]])}],
    ["Events", "Event", {required: true, value: "s3:ObjectCreated:* s3:ObjectRemoved:*"}],
    ["Keys begin with", "prefix"], ["Keys end with", "suffix"],
  ],
  document: rules => xml("NotificationConfiguration", rules.map(rule => {
    const filters = ["prefix", "suffix"].filter(name => rule[name]).map(name => xml("FilterRule", [xml("Name", name), xml("Value", rule[name])]));
    return xml("QueueConfiguration", [
      rule.Id && xml("Id", rule.Id), xml("Queue", rule.Queue), elements("Event", rule.Event), filters.length && xml("Filter", [xml("S3Key", filters)])]);
  })),
};

const forms = [encryption, tags, cors, notifications];

export const settings = ({bucket}) => [
  bucketHead(bucket, "", "Settings"), settingCard(versioning, {bucket}), lifecycleCard(bucket), bucketLockCard(bucket), quotaCard(bucket),
  placeCard(bucket), forms.map(setting => settingCard(setting, {bucket})),
  card("Policy", null, later(() => policy(bucket))), card("Unfinished uploads", null, later(() => unfinished(bucket))),
  row(dangerButton(
    "Delete bucket", `Delete ${bucket}`, "The bucket must be empty, including old versions. Its settings are deleted with it.", () => s3("DELETE", {bucket}), () => go("buckets"))),
];

const load = what => s3("GET", what).catch(unless(404));

/** `shown` is what `load` gave for the form. */
async function save(what, document, shown) {
  checkUnchanged(shown?.responseText, (await load(what))?.responseText);
  await (document ? write("PUT", what, document) : s3("DELETE", what));
}

/** `owner` is a bucket or an object. */
export function settingCard(setting, owner) {
  const what = {...owner, [setting.resource]: true};
  const place = h("div");
  async function editor() {
    const stored = await load(what);
    const [list, shown] = [h("div.stack"), code()];
    // What has no field, such as an id, stays as it is.
    const document = () => setting.document([...list.children].map(set =>
      ({...set.rule, ...Object.fromEntries([...set.querySelectorAll("[name]")].map(control => [control.name, control.value]))})));
    const changed = () => fill(shown, document() || "None.");
    function add(rule) {
      const fields = setting.fields(rule).map(([label, name, options]) => field(label, name, {...options, value: rule[name] ?? options?.value, oninput: changed}));
      const set = setting.item ? h("fieldset", h("legend", setting.item), fields, row(button("Remove", () => changed(set.remove())))) : h("div.stack", fields);
      list.append(Object.assign(set, {rule}));
      return fields[0].control;
    }
    if (stored) setting.parse(stored.responseXML).forEach(add);
    else if (!setting.item) add({});
    const before = document();
    const others = setting.item && button(`Add ${setting.item.toLowerCase()}`, () => changed(add({}).focus()));
    return h("div.columns", form([h("p.quiet", setting.about), list], "Save", async () => {
      if (document() === before) return tell("Nothing has changed.");
      await save(what, document(), stored);
      fill(place, await editor()).querySelector(".primary").focus();
      tell(`${setting.title} saved.`);
    }, {others}), changed());
  }
  return card(setting.title, null, fill(place, later(editor)));
}

async function policy(bucket) {
  const what = {bucket, policy: true};
  let stored = await load(what);
  const editor = policyEditor(stored?.responseText, bucket);
  const warning = h("p.warning");
  const judge = async () => {
    const status = await read({bucket, policyStatus: true}).catch(unless(403, 404));
    return fill(warning, text(status, "IsPublic").toLowerCase() === "true" && "This bucket is public: its policy allows anonymous access.");
  };
  return form([await judge(), editor], "Save", async ({PolicyDocument}) => {
    await save(what, PolicyDocument.trim(), stored);
    stored = await load(what);
    await judge();
    tell("Policy saved.");
  }, {others: button("Check what it allows", () => checkBucketPolicy(bucket, editor.control.value.trim()))});
}

const unfinished = bucket => pagedTable(["Key.name", "Started", "[Actions]"], async marker => {
  const page = await read({bucket, uploads: true, "max-uploads": 100, "encoding-type": "url", ...marker});
  const rows = all(page, "Upload").map(upload => {
    const [key, uploadId] = [keyText(upload, "Key"), text(upload, "UploadId")];
    return [key, time(text(upload, "Initiated")), row(dangerButton(
      "Discard", `Discard the upload of ${key}`, "If the upload is still in progress, it will fail.", () => s3("DELETE", {bucket, key, uploadId})))];
  });
  return {rows, next: text(page, "IsTruncated") === "true" && {"key-marker": keyText(page, "NextKeyMarker"), "upload-id-marker": text(page, "NextUploadIdMarker")}};
});
