// Shows the page that the address names. A page is a function of (parameters, signal); the signal tells that it was left.
import {group, groups, keyRights, policies, policy, user, users} from "./access.js";
import {renewSession, session, setSession} from "./api.js";
import {autopilot, tenants} from "./autopilot.js";
import {buckets} from "./buckets.js";
import {leases, released} from "./coordination.js";
import {folder} from "./folder.js";
import {lifecycle} from "./lifecycle-status.js";
import {object} from "./object.js";
import {audit, members, snapshots, workers} from "./operations.js";
import {cluster} from "./overview.js";
import {quotas} from "./quotas.js";
import {settings} from "./settings.js";
import {signIn} from "./sign-in.js";
import {stores} from "./stores.js";
import {button, failure, fill, h, reload, row, tabs} from "./ui.js";

/** The first page of a section is where its tab leads. */
const sections = [
  {title: "Overview", pages: {cluster}, needs: "may_view"},
  {title: "Buckets", pages: {buckets, folder, object, settings}},
  {title: "Access", pages: {users, user, groups, group, policies, policy, rights: keyRights}},
  {title: "Operations", pages: {members, autopilot, snapshots, stores, lifecycle, quotas, tenants, leases, released, workers, audit}, needs: "may_administer"},
];
const firstPage = section => Object.keys(section.pages)[0];
const main = document.querySelector("main");
let visit;

async function render() {
  visit?.abort();
  const {signal} = (visit = new AbortController());
  const [name, query] = location.hash.slice(2).split(/\?(.*)/);
  const offered = sections.filter(section => session && (!section.needs || session[section.needs]));
  const named = offered.find(section => Object.hasOwn(section.pages, name));
  const section = named ?? offered[0];
  fill(document.querySelector("header nav"), tabs(offered.map(each => [each.title, firstPage(each)]), section?.title));
  fill(
    document.getElementById("account"), session && h("span.quiet.wide", {title: session.arn}, session.arn.split(/[:/]/).at(-1)),
    button("Theme", switchTheme), session && button("Sign out", signOut));
  if (!session) closeDialogs();

  // The buttons of the page that goes would act on what is no longer named.
  main.inert = true;
  main.ariaBusy = "true";
  let content;
  try {
    const page = section?.pages[named ? name : firstPage(section)] ?? signIn;
    content = await page(Object.fromEntries(new URLSearchParams(query)), signal);
  } catch (error) {
    content = [h("h1", "This page cannot be shown"), failure(error), row(button("Try again", reload))];
  }
  if (signal.aborted) return;
  Object.assign(fill(main, content), {inert: false, ariaBusy: null});
  document.title = `${main.querySelector("h1").textContent} · rustfs-metadata`;
  (main.querySelector("[autofocus]") ?? main).focus({preventScroll: true});
}

function closeDialogs() {
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

/** A new document has nothing of this user, such as uploads. */
function signOut() {
  setSession(null);
  location.replace(location.pathname);
}

function switchTheme() {
  const isDark = localStorage.theme ? localStorage.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  document.documentElement.dataset.theme = localStorage.theme = isDark ? "light" : "dark";
}

// A node that does not answer now is asked again before the ticket ends.
const renew = () => renewSession().catch(() => {});

document.documentElement.dataset.theme = localStorage.theme ?? "";
await renew();
setInterval(renew, 5 * 60 * 1000);
addEventListener("storage", event => event.key === "ticket" && !(event.oldValue && event.newValue) && renew());
addEventListener("reload", render);
addEventListener("hashchange", () => {
  closeDialogs();
  document.querySelector("#notices .bad")?.remove();
  scrollTo(0, 0);
  render();
});
render();
