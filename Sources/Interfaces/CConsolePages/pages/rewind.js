// The way back to what a folder was (docs/reference/rewind.md).
import {admin} from "./api.js";
import {address, ask, button, counted, fill, h, later, number, reload, row, show, table, time} from "./ui.js";

const outcomes = {
  bring_back: "Restored", replace: "Replaced by the old version", remove: "Removed",
  written_meanwhile: "Skipped: written in the meantime", unknown: "Skipped: history is unknown",
};

/** `to` is a time or an index of the log. */
export function askToRewind(bucket, prefix, to, when = time(to)) {
  const progress = h("p.quiet");
  let index, isPlanned, isLeft;

  async function walk(perform) {
    const found = {};
    let after, mayLackKeys, count = 0;
    do {
      const part = await admin("POST", "/buckets/rewind", {bucket, prefix, to, index, after, perform});
      [index, after] = [part.index, part.next];
      mayLackKeys ||= part.may_lack_keys;
      for (const {key, outcome} of part.keys) {
        const kind = (found[outcome] ??= {count: 0, keys: []});
        if (kind.count++ < 5) kind.keys.push(key);
      }
      fill(progress, after && `${counted(count += part.keys.length, "key")} so far…`);
    } while (after && !isLeft);
    isPlanned = true;
    const rows = Object.entries(found).map(([outcome, kind]) => [outcomes[outcome], number(kind.count), kind.keys.join("\n")]);
    return [after && h("p.warning", "The rewind was interrupted. Run it again to finish."),
      mayLackKeys && h("p.warning", "More objects may have existed then. Their versions and names are gone, so only a backup has them."),
      table(["What", "Keys.number", "Examples.name"], rows, "Nothing differs from that time.")];
  }
  ask(`Rewind ${bucket}/${prefix} to ${when}`, [
    h("p", "Old versions are restored as new versions. No version is deleted."), later(() => walk(false)), progress,
  ], "Rewind", () => {
    if (!isPlanned) throw new Error("The changes have not been calculated yet.");
    return walk(true);
  }, {then(report) {
    // The page behind it is the present from now on.
    history.pushState(null, "", address("folder", {bucket, prefix}));
    reload();
    const done = show("Rewound", report, row(button("Undo", () => {
      done.close();
      askToRewind(bucket, prefix, `${index}`, "before the last rewind");
    })));
  }}).addEventListener("close", () => (isLeft = true));
}
