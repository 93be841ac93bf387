// Disables and enables users with the same inline policies as `rustfs-admin user disable` and `enable`.
import {all, iam, iamList, text, unless} from "./api.js";
import {button, dangerButton, h, note, thenReload} from "./ui.js";

export const disablingPolicy = "rustfs-admin.disabled";
export const revokingPolicy = "AWSRevokeOlderSessions";

/** @param {string} UserName @param {string} PolicyName @param {object} [Condition] */
const denyAll = (UserName, PolicyName, Condition) => iam("PutUserPolicy", {
  UserName, PolicyName, PolicyDocument: JSON.stringify({Version: "2012-10-17", Statement: [{Effect: "Deny", Action: "*", Resource: "*", Condition}]}),
});

/** @returns {Promise<Set<string>>} Their names. */
export async function disabledUsers() {
  const names = new Set();
  let Marker = "";
  do {
    const page = await iam("GetAccountAuthorizationDetails", {Filter: ["User"], Marker, MaxItems: 1000});
    for (const policies of all(page, "UserPolicyList")) {
      if (all(policies, "PolicyName").some(name => name.textContent === disablingPolicy)) names.add(text(policies.parentElement, "UserName"));
    }
    Marker = text(page, "Marker");
  } while (Marker);
  return names;
}

/**
 * Temporary credentials from before stay invalid.
 * @param {string} UserName
 */
async function enable(UserName) {
  // They are dated by the server's clock, in whole seconds.
  const now = Date.parse((await fetch("api/sign-in")).headers.get("Date") ?? "") || Date.now();
  const end = new Date(now + 1000).toISOString().replace(/\.\d+/, "");
  await denyAll(UserName, revokingPolicy, {DateLessThan: {"aws:TokenIssueTime": end}});
  await iam("DeleteUserPolicy", {UserName, PolicyName: disablingPolicy});
}

/**
 * For the page of a user.
 * @param {string} UserName @param {boolean} isSelf
 */
export async function userState(UserName, isSelf) {
  const policies = await iamList("ListUserPolicies", "PolicyNames", {UserName}).catch(unless(403));
  if (policies?.includes(disablingPolicy)) {
    return {
      toggle: button("Enable user", thenReload(() => enable(UserName)), "primary"),
      warning: note("warning", "This user is disabled", h("p", "All its requests are denied. If a key has leaked, delete it before you enable the user.")),
    };
  }
  return {toggle: policies && !isSelf && dangerButton(
    "Disable user", `Disable ${UserName}`, "All its keys, sessions and shared links stop working. It keeps its keys, policies and groups.",
    () => denyAll(UserName, disablingPolicy))};
}
