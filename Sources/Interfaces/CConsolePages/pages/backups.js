// The last good backup, for the overview.
import {bytes, counted, h, note, time} from "./ui.js";

/** @typedef {{created: string, age_seconds: number, bytes: number, differential: boolean}} Backup */

// As in the alert MetadataBackupOverdue.
const ageSecondsMax = 36 * 3600;

/** @param {Backup} backup */
function age({age_seconds: seconds}) {
  if (seconds < 2 * 3600) return counted(Math.floor(seconds / 60), "minute");
  return seconds < 2 * 86400 ? counted(Math.floor(seconds / 3600), "hour") : counted(Math.floor(seconds / 86400), "day");
}

/**
 * Without `lifecycle`, the node could not read its state.
 * @param {{last_backup?: Backup, lifecycle?: object}} state
 */
export function backupLine({last_backup: last, lifecycle}) {
  const text = last ? `${age(last)} ago (${time(last.created)}, ${last.differential ? "differential" : "full"}, ${bytes(last.bytes)})` : "none recorded";
  return lifecycle && h("p.quiet", `Last good backup: ${text}`);
}

/** @param {Backup | undefined} last */
export function* backupProblems(last) {
  if (last && last.age_seconds > ageSecondsMax) {
    yield note("warning", `The last good backup is ${age(last)} old`, h("p", "Check the log of the backup job."), h("small", "See docs/guide/backup.md"));
  }
}
