// The mirrors, with the leader's figures (docs/admin-api.yaml). Only administrators get their routes, errors and keys.
import {bytes, card, code, counted, h, note, number, table} from "./ui.js";

/**
 * @typedef {{name: string, state: string, route?: {bucket: string, prefix: string, url: string, to_bucket: string}, lag_ms?: number,
 *   copied: number, copied_bytes: number, last_error?: string, last_error_age_ms?: number, skipped_count: number,
 *   skipped: {key: string, reason: string}[], compared: number, last_comparison_age_ms?: number, extra?: number}} Mirror
 */

// As in the alert MetadataMirrorBehind.
const lagMillisecondsMax = 300_000;
const namedCountMax = 5;

/** @param {number} milliseconds */
function duration(milliseconds) {
  const seconds = milliseconds / 1000;
  if (seconds < 120) return `${number(seconds)} s`;
  return seconds < 7200 ? counted(Math.floor(seconds / 60), "minute") : counted(Math.floor(seconds / 3600), "hour");
}

/** @param {Mirror[]} mirrors */
export function* mirrorProblems(mirrors = []) {
  const guide = () => h("small", "See docs/troubleshooting/background.md");
  for (const {name, state, lag_ms: lag = 0, last_error: error, skipped_count: count, skipped} of mirrors) {
    const isFarBehind = lag > lagMillisecondsMax;
    if (state === "stopped") {
      yield note("bad", `The mirror ${name} has stopped`, h("p", "The leader's configuration lacks it. Give all nodes the same mirrors."), guide());
    } else if (state === "failing") {
      yield note(isFarBehind ? "bad" : "warning", `The mirror ${name} is failing`, error && h("p", `Last error: ${error}`), h("p", "It catches up once you fix the cause."), guide());
    } else if (isFarBehind) {
      const advice = state === "comparing" ? "It is comparing both sides and copying what the target lacks." : "Check the speed of the target.";
      yield note("warning", `The mirror ${name} is ${duration(lag)} behind`, h("p", advice), guide());
    }
    if (count) {
      const named = skipped.slice(0, namedCountMax).map(({key, reason}) => h("p", h("bdi", key), `: ${reason}`));
      yield note("warning", `The mirror ${name} cannot copy ${counted(count, "key")}`, named, code(`rustfs-admin mirror status ${name}`), guide());
    }
  }
}

/** @param {Mirror} mirror */
function cells({name, state, route, lag_ms: lag, last_error: error, last_error_age_ms: errorAge, last_comparison_age_ms: comparisonAge, ...counts}) {
  const about = [
    name, route && h("p.quiet", `${route.bucket}/${route.prefix} to ${route.to_bucket} at ${route.url}`),
    errorAge !== undefined && h("p.quiet", `Last error, ${duration(errorAge)} ago${error ? `: ${error}` : ""}`),
  ];
  const condition = h(state === "stopped" ? "span.bad" : state === "failing" ? "span.warning" : "span", state);
  if (lag === undefined) return [about, condition, "–", "–", "–", "–"];
  const last = comparisonAge === undefined ? "–" : `${duration(comparisonAge)} ago${counts.extra ? `, ${number(counts.extra)} only at the target` : ""}`;
  return [
    about, condition, duration(lag), `${number(counts.copied)} (${bytes(counts.copied_bytes)})`, number(counts.skipped_count),
    state === "comparing" ? `running, ${counted(counts.compared, "key")} so far` : last,
  ];
}

/** @param {Mirror[]} [mirrors] */
export function mirrorCard(mirrors) {
  return mirrors && card("Mirrors", null, table(
    ["Mirror.name", "State", "Lag.number", "Copied.number.wide", "Skipped.number.wide", "Last comparison.wide"], mirrors.map(cells)));
}
