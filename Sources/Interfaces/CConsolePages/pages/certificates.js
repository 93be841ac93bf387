// The certificates that this node has loaded (docs/admin-api.yaml).
import {card, h, note, table, time} from "./ui.js";

/** @typedef {{name: string, setting: string, state: string, expires: string, serial: string, reload_error?: string}} Certificate */

/** @type {Record<string, string>} */
const uses = {s3: "S3 and gRPC", admin: "Administration", admin_client_ca: "Administrators' authority", peer: "Peers", peer_ca: "Peers' authority"};

/** @param {Certificate[]} certificates */
export function* certificateProblems(certificates = []) {
  const guide = () => h("small", "See docs/reference/certificates.md");
  for (const {setting, state, expires, reload_error: error} of certificates) {
    if (state !== "valid") {
      const [tone, what] = state === "expired" ? ["bad", "has expired"] : ["warning", "expires soon"];
      yield note(tone, `A certificate of this node ${what}`, h("p", `Renew ${setting}. Its expiry date is ${time(expires)}.`), guide());
    }
    if (error) {
      yield note("warning", "This node cannot load its new certificate", h("p", `The files on disk are not in use, because ${error}.`), guide());
    }
  }
}

/** @param {Certificate[]} [certificates] */
export function certificateCard(certificates) {
  return certificates && card("Certificates of this node", null, table(
    ["Use", "State", "Expires", "Serial number.wide"],
    certificates.map(({name, state, expires, serial}) => [uses[name] ?? name, state, time(expires), serial])));
}
