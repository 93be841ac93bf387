// Leases, and the queues of released external bodies (docs/admin-api.yaml).
import {admin} from "./api.js";
import {head} from "./operations.js";
import {button, card, counted, dangerButton, h, later, note, number, pagedTable, reload, show, table} from "./ui.js";

/**
 * @typedef {{id: number, account: string, holder: string, user?: string, ttl_ms: number, remaining_ms: number, object_count: number,
 *   objects: {bucket: string, key: string, revision: number}[]}} Lease
 */
/** @typedef {{bucket: string, account: string, length: number, bucket_deleted: boolean, oldest_age_seconds?: number}} Queue */

/** @param {number} seconds */
function duration(seconds) {
  const [unit, size] = Object.entries({d: 86400, h: 3600, min: 60}).find(([, size]) => size <= seconds) ?? ["s", 1];
  return `${number(seconds / size)} ${unit}`;
}

/** @param {number} id */
async function objectsOf(id) {
  /** @type {Lease} */
  const {objects} = await admin("GET", `/leases/${id}`);
  return table(["Object.name", "Revision.number"], objects.map(({bucket, key, revision}) => [`${bucket}/${key}`, `${revision}`]));
}

/** @param {Lease} lease */
const leaseCells = ({id, account, holder, user, ttl_ms, remaining_ms, object_count, objects: [first]}) => [
  `${id}`, account, user && !user.endsWith(holder) ? `${holder} (${user})` : holder,
  `${duration(remaining_ms / 1000)} of ${duration(ttl_ms / 1000)}`, first && `${first.bucket}/${first.key}`,
  button(counted(object_count, "object"), () => show(`Lease ${id}`, later(() => objectsOf(id)))),
  dangerButton(
    "Revoke", `Revoke lease ${id}`, "Its objects are deleted and its locks are freed. The holder may keep working until its next keep-alive.",
    () => admin("DELETE", `/leases/${id}`), reload),
];

export async function leases() {
  const columns = ["Lease.wide", "Account.wide", "Holder.name.wide", "Remaining.wide", "First object.name", "[Objects]", "[Actions]"];
  const list = await pagedTable(columns, async (after = 0) => {
    const page = await admin("GET", `/leases?after=${after}`);
    return {rows: page.leases.map(leaseCells), next: page.next};
  }, "There are no leases. Programs take them through gRPC, for locks and elections.");
  return [head("Leases", button("Refresh", reload)), card("Leases of all accounts", null, list)];
}

/** @param {Queue} queue */
const queueCells = ({bucket, account, length, bucket_deleted, oldest_age_seconds: age}) => [
  bucket_deleted ? `${bucket} (deleted)` : bucket, account, number(length), age === undefined ? "–" : duration(age)];

export async function released() {
  const {queues, census_running} = await admin("GET", "/released");
  return [
    head("Released bodies", button("Refresh", reload)),
    census_running && note("warning", "A census of external bodies is running", h("p", "Released bodies are delivered once it has finished.")),
    card(
      "Queues", null,
      h("p.quiet", "When no object refers to an external body any more, its description waits here until the external store has freed it."),
      table(["Bucket.name", "Account.name", "Length.number", "Oldest.number"], queues.map(queueCells), "All queues are empty.")),
  ];
}
