// What the forms for lifecycle, object lock and quotas share.
import {ask, card, field, fill, h, later, tell} from "./ui.js";

/** @typedef {Record<string, string>} Values The fields of a form, by name. */

/**
 * Asks before a step that is hard to undo. Rejects if the user cancels, so that the calling form stays open.
 * @param {string} title
 * @param {(string | Element)[]} paragraphs
 * @param {string} verb
 * @param {string} [word] The user has to type it.
 * @returns {Promise<unknown>}
 */
export const confirmed = (title, paragraphs, verb, word) => new Promise((resolve, reject) => {
  const content = [paragraphs.map(each => (each instanceof Element ? each : h("p", each))), word && field(`Type “${word}”`, "word", {required: true, pattern: word})];
  ask(title, content, verb, resolve, {isDangerous: true, then() {}}).addEventListener("close", () => reject(new Error("Nothing was changed.")));
});

/**
 * A card that loads again after a change, so that the other forms of the page keep what was typed into them.
 * @param {string} title
 * @param {(saved: () => void) => Promise<unknown>} make
 */
export function editingCard(title, make) {
  const place = h("div", {tabindex: -1});
  const draw = () => fill(place, later(() => make(saved)));
  function saved() {
    draw().focus({preventScroll: true});
    tell(`${title} saved.`);
  }
  return card(title, null, draw());
}
