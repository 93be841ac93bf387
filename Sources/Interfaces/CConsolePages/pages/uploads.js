// The queue of uploads. It goes on while other pages of the console are open.
import {s3, text, unless, xml} from "./api.js";
import {button, bytes, counted, fill, h, number, row, sleep, sum} from "./ui.js";

/** A browser has six connections to a host, and the pages need some. */
const runningCountMax = 3;
const shownCountMax = 8;
const partBytesMin = 8 << 20;
const partCountMax = 10000;

let uploads = [];
let waiting = [];
let runningCount = 0;

class Upload {
  /** waiting, running, paused, exists, failed, done or cancelled */
  state = "waiting";
  sent = 0;
  /** Of the parts that have arrived. */
  etags = [];

  constructor(bucket, key, file) {
    Object.assign(this, {object: {bucket, key}, file});
  }

  get isOver() { return this.state === "done" || this.state === "cancelled"; }

  resume() {
    this.replaces ||= this.state === "exists";
    this.state = "waiting";
    waiting.push(this);
    advance();
  }

  pause() {
    this.state = "paused";
    this.attempt?.abort();
    advance();
  }

  async cancel() {
    this.pause();
    this.state = "cancelled";
    if (this.uploadId) await s3("DELETE", {...this.object, uploadId: this.uploadId}).catch(unless(404));
  }

  async run() {
    const {signal} = (this.attempt = new AbortController());
    this.state = "running";
    for (let failures = 0; !signal.aborted && this.state === "running"; failures++) {
      const before = this.etags.length;
      try {
        await this.send(signal);
        this.state = "done";
      } catch (error) {
        if (signal.aborted) return;
        if (error.code === "NoSuchUpload") [this.uploadId, this.etags] = [undefined, []];
        const exists = failures ? "Already exists, possibly from an attempt that got no response." : "Already exists.";
        if (this.etags.length > before) failures = 0;
        if ((error.status === 0 || error.status >= 500) && failures < 4) await sleep(500 << failures);
        else [this.state, this.problem] = error.status === 412 ? ["exists", exists] : ["failed", error.message];
      }
    }
  }

  async send(signal) {
    const {object, file, etags} = this;
    const type = {"Content-Type": file.type || "application/octet-stream"};
    const condition = {"If-None-Match": !this.replaces && "*"};
    const partBytes = Math.max(partBytesMin, Math.ceil(file.size / partCountMax));
    const progress = count => {
      this.sent = etags.length * partBytes + count;
      drawSoon();
    };
    if (file.size <= partBytes) return s3("PUT", object, {body: file, headers: {...type, ...condition}, signal, progress});
    if (!this.uploadId) {
      // The condition alone would tell it only after the last part.
      if (!this.replaces && await s3("HEAD", object, {signal}).catch(unless(403, 404))) throw Object.assign(new Error(), {status: 412});
      this.uploadId = text((await s3("POST", {...object, uploads: true}, {headers: type, signal})).responseXML, "UploadId");
    }
    const begun = {...object, uploadId: this.uploadId};
    while (etags.length * partBytes < file.size) {
      const body = file.slice(etags.length * partBytes, (etags.length + 1) * partBytes);
      etags.push((await s3("PUT", {...begun, partNumber: etags.length + 1}, {body, signal, progress})).getResponseHeader("ETag"));
    }
    await complete(begun, etags, {headers: condition, signal});
  }
}

function complete(begun, etags, options) {
  const parts = etags.map((etag, index) => xml("Part", [xml("PartNumber", `${index + 1}`), xml("ETag", etag)]));
  return s3("POST", begun, {...options, body: xml("CompleteMultipartUpload", parts)});
}

/** `files` are [path, File]. Nothing is replaced unless the user says so. */
export function upload(bucket, prefix, files) {
  const added = files.map(([path, file]) => new Upload(bucket, prefix + path, file));
  clearIfOver();
  uploads = uploads.concat(added);
  waiting = waiting.concat(added);
  advance();
}

function clearIfOver() {
  if (uploads.every(each => each.isOver)) uploads = [];
  drawSoon();
}

function advance() {
  while (runningCount < runningCountMax && waiting.length) {
    const next = waiting.shift();
    if (next.state !== "waiting") continue;
    runningCount++;
    next.run().then(() => {
      runningCount--;
      advance();
      if (!runningCount) dispatchEvent(new Event("uploaded"));
    });
  }
  drawSoon();
}

/** [path, File] of all that was dropped, with what is in its folders. */
export async function droppedFiles(transfer) {
  const entries = [...transfer.items].map(item => item.webkitGetAsEntry()).filter(Boolean);
  const files = [];
  for (const entry of entries) {
    if (entry.isFile) {
      files.push([entry.fullPath.slice(1), await new Promise((resolve, reject) => entry.file(resolve, reject))]);
      continue;
    }
    const reader = entry.createReader();
    for (let more; (more = await new Promise((resolve, reject) => reader.readEntries(resolve, reject))).length;) entries.push(...more);
  }
  return files;
}

// The panel. Its elements stay while their texts change, so that they keep the focus.

const inState = (...states) => uploads.filter(each => states.includes(each.state));
const forAll = [
  ["Pause all", ["waiting", "running"], each => each.pause()],
  ["Resume all", ["paused", "failed"], each => each.resume()],
  ["Replace all", ["exists"], each => each.resume()],
  ["Cancel all", ["waiting", "running", "paused", "failed", "exists"], each => each.cancel()],
].map(([title, states, act]) => ({states, control: button(title, () => Promise.all(inState(...states).map(act)))}));
const close = button("Close", clearIfOver);
const [summary, total, lines] = [h("strong.grow"), h("progress", {"aria-label": "All uploads"}), h("div.stack")];
const panel = fill(document.getElementById("uploads"), h("div.card", row(summary, forAll.map(each => each.control), close), total, lines));
let timer;

function drawSoon() {
  timer ??= setTimeout(() => {
    timer = undefined;
    const wanted = uploads.filter(each => each.state !== "cancelled");
    const open = wanted.filter(each => !each.isOver);
    panel.hidden = !wanted.length;
    fill(summary, `${number(wanted.length - open.length)} of ${counted(wanted.length, "file")} uploaded`);
    total.max = sum(wanted, each => each.file.size + 1) || 1;
    total.value = sum(wanted, each => (each.isOver ? each.file.size + 1 : each.sent));
    for (const {states, control} of forAll) control.hidden = open.length < 2 || !inState(...states).length;
    close.hidden = open.length > 0;
    const shown = open.slice(0, shownCountMax).map(line);
    for (const old of [...lines.children]) if (!shown.includes(old)) old.remove();
    lines.append(...shown.filter(each => !each.isConnected));
  }, 100);
}

function line(each) {
  const verb = () => ({paused: "Resume", failed: "Resume", exists: "Replace"})[each.state];
  each.line ??= row(
    h("span.grow.name", each.object.key), h("small"), button("", () => (verb() ? each.resume() : each.pause())), button("Cancel", () => each.cancel()));
  const [, state, toggle] = each.line.children;
  fill(state, ["exists", "failed"].includes(each.state) ? h("span.bad", each.problem) : `${bytes(each.sent)} of ${bytes(each.file.size)}`);
  if (toggle.textContent !== (verb() ?? "Pause")) fill(toggle, verb() ?? "Pause");
  return each.line;
}

addEventListener("hashchange", clearIfOver);
addEventListener("beforeunload", event => uploads.some(each => !each.isOver) && event.preventDefault());
