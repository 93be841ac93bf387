import {api, setSession} from "./api.js";
import {button, failure, field, form, h} from "./ui.js";

export async function signIn() {
  const problem = location.search && await returnFromProvider().catch(failure);
  const {provider} = await api("GET", "sign-in");
  return h(
    "div.card.narrow", h("h1", "Sign in"), problem,
    form([
      field("Access key", "access_key", {required: true, autofocus: true, autocomplete: "username"}),
      field("Secret key", "secret_key", {required: true, type: "password", autocomplete: "current-password"}),
    ], "Sign in", async keys => setSession(await api("POST", "sign-in", {access_key: keys.access_key.trim(), secret_key: keys.secret_key.trim()}))),
    provider && button(`Continue with ${provider}`, leaveForProvider),
    !isSecureContext && h("p.warning", "This connection is not encrypted: others on the network can read your keys."));
}

async function leaveForProvider() {
  const {url, ...kept} = await api("POST", "openid/begin", {redirect: location.origin + location.pathname});
  sessionStorage.signIn = JSON.stringify({...kept, hash: location.hash});
  location.assign(url);
}

async function returnFromProvider() {
  const answer = new URLSearchParams(location.search);
  const {state, attempt, hash = ""} = JSON.parse(sessionStorage.signIn ?? "{}");
  delete sessionStorage.signIn;
  history.replaceState(null, "", location.pathname + hash);
  if (answer.get("state") !== state) throw new Error("This sign-in did not start here. Try again.");
  if (answer.has("error")) throw new Error(`The provider rejected the sign-in: ${answer.get("error_description") ?? answer.get("error")}`);
  setSession(await api("POST", "openid/finish", {attempt, code: answer.get("code")}));
}
