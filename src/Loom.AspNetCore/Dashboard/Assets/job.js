// One job: its state, its data, and its timeline.
import { h, card, table, heading, route, badge, note } from "./dom.js";
import { count, moment, plural, size, span } from "./format.js";
import { call } from "./api.js";
import { confirm, signal, terminate } from "./actions.js";
import { cluster } from "./cluster.js";
import { fromBase64, toBase64, linesOf } from "./bytes.js";
import { listing } from "./key.js";
import { TONES, action, attempts, jobLink, remarkOn, visible, waitsFor } from "./jobs.js";

export const job = ({ queue = "", id = "" }) => ({
  title: "Job",
  every: 2000,
  load: () => call("job", { queue, id }),
  head: () => [
    heading(h("span.code", visible(id))),
    h("p.crumbs", h("a", { href: route("jobs", { queue }) }, `Jobs of ${visible(queue)}`)),
  ],
  body: (job) => [
    advice(job),
    job.steps.total !== 0 && timeline(job),
    job.failures.length > 0 && failures(job),
    h(
      "div.halves",
      facts(queue, job),
      h(
        "div.stack",
        job.error && value("Last error", textOf(job.error)),
        job.payload && value("Payload", job.payload),
        job.progress && value("Progress", job.progress),
        job.result && value("Result", job.result),
      ),
    ),
  ],
});

function advice({ state, awaitsUndo, undoFailed, isHalfDone, isOutcomeUnknown, retryRefusal }) {
  if (isOutcomeUnknown)
    return note("bad", h("b", "The outcome is unknown. "), "Check the other system. If the work was done, confirm it. Otherwise retry or cancel the job.");
  if (state === "parked")
    return note("bad", h("b", "This job is parked. "), "Its last error says why. Nothing was undone, and a fixed version continues it.");
  if (isHalfDone && !awaitsUndo)
    return note("bad", h("b", "A step has begun and not finished. "), "Its effect may stand. Check that, and then skip its undo.");
  if (retryRefusal) return note("plain", h("b", "This job cannot simply go on. "), visible(retryRefusal));
  if (!awaitsUndo) return null;
  return undoFailed
    ? note("bad", h("b", "The undo has failed. "), "What the job has done may still exist. A retry repeats only the undo.")
    : note("warn", `This job is ${state}, and its steps are not undone. A retry lets it go on. A cancel undoes them.`);
}

function textOf(text) {
  const bytes = new TextEncoder().encode(text.replaceAll("\r\n", "\n"));
  return { value: toBase64(bytes), size: bytes.length };
}

function facts(queue, job) {
  const rows = [
    ["State", [badge(TONES[job.state], job.state), " ", remarkOn(job)]],
    ["Waits for", ["waiting", "parked"].includes(job.state) && waitsFor(job)],
    ["Kind", job.kind && visible(job.kind)],
    ["Child of", job.parent && job.parentQueue && jobLink(job.parentQueue, job.parent)],
    ["Attempts", attempts(job)],
    ["Worker", job.worker && visible(job.worker)],
    ["Priority", job.priority !== 0 && count(job.priority)],
    ["Order key", job.orderKey && visible(job.orderKey)],
    ["Concurrency key", job.concurrencyKey && visible(job.concurrencyKey)],
    ["Created", moment(job.created)],
    ["Due", job.due && moment(job.due)],
    ["Deadline", job.deadline && moment(job.deadline)],
    ["Ended", job.ended && moment(job.ended)],
  ];
  const request = (name) => ({ action: name, queue, id: job.id });
  const ask = (text, open) =>
    cluster.now.root && h("button", { type: "button", onclick: () => open(`${text}: ${visible(job.id)}`) }, text);
  const canEnd = !job.ended || (job.awaitsUndo && !job.parent);
  const takesSignals = !job.ended && !job.endsAs && job.steps.total !== 0;
  return card(
    "Job",
    h(
      "dl.facts",
      rows.filter(([, fact]) => fact).map(([name, fact]) => [h("dt", name), h("dd", fact)]),
    ),
    h(
      "div.foot",
      ["parked", "dead", "cancelled"].includes(job.state) && !job.retryRefusal && action("Retry", request("retry")),
      job.retryRefusal && !job.isUndone && action("Retry after clean-up", request("retry-after-clean-up")),
      job.retryRefusal && !job.parent && !job.awaitsUndo && action("Restart", request("restart")),
      job.isOutcomeUnknown && ask("Confirm as done", (title) => confirm(title, request("confirm"))),
      job.state === "waiting" && job.due > Date.now() && action("Run now", request("retry")),
      takesSignals && ask("Send signal", (title) => signal(title, request("signal"), job.steps.awaitedSignal)),
      (job.undoFailed || (job.isHalfDone && !job.awaitsUndo)) && !job.parent && action("Skip undo", request("skip-undo")),
      canEnd && !job.endsAs && action("Cancel job", request("cancel")),
      canEnd && ask("End by force", (title) => terminate(title, request("terminate"))),
    ),
  );
}

function failures(job) {
  const columns = [
    ["Attempt", (one) => count(one.attempt), "number"],
    ["Ended", (one) => moment(one.ended)],
    ["Worker", (one) => visible(one.worker)],
    ["Error", (one) => visible(one.error), "prose"],
  ];
  return card(
    "Failed attempts",
    table("Failed attempts", columns, job.failures.toReversed()),
    job.failures.length === 10 && h("p.foot", "A job keeps only its last ten."),
  );
}

function value(title, data) {
  const shown = fromBase64(data.value).length;
  return card(
    title,
    listing(
      title,
      linesOf(data).map((line) => ["", line]),
    ),
    shown < data.size &&
      note("warn", `Only the first ${size(shown)} of ${size(data.size)} are shown. For all, run: loom jobs show`),
  );
}

const UNDO = { running: "waiting", failed: "dead", done: "done" };

/** An undo is a line of its own, after all steps. A job records only the end of an undo. */
function linesOfSteps(steps) {
  const undos = steps
    .filter(({ undo }) => UNDO[undo])
    .map((step) => ({ ...step, kind: "undo", state: UNDO[step.undo], started: step.undone, ended: step.undone }))
    .reverse()
    .sort((a, b) => (a.ended ?? Number.MAX_VALUE) - (b.ended ?? Number.MAX_VALUE));
  const isOfUndo = ({ state, undo }) => state === "done" && ["running", "failed"].includes(undo);
  return [
    ...steps.map((step) => (isOfUndo(step) ? { ...step, error: null, due: null } : step)),
    ...undos.map((undo) => (undo.state === "done" ? { ...undo, error: null } : undo)),
  ];
}

function timeline({ id, ended, steps: { rows, total, problem } }) {
  if (problem) return note("warn", visible(problem));
  const lines = linesOfSteps(rows);
  const endOf = (line) => line.ended ?? ended ?? Date.now();
  const first = Math.min(...rows.map((line) => line.started));
  const whole = Math.max(1, ...lines.map((line) => endOf(line) - first));
  const tone = (line) => (line.state === "waiting" ? "lead" : TONES[line.state]);
  const took = (line) => Math.max(0, endOf(line) - line.started);
  const bar = (line) =>
    line.started &&
    h(
      `svg.span.${tone(line)}`,
      { "aria-hidden": "true" },
      h("rect", { x: `${(98 * (line.started - first)) / whole}%`, width: `${2 + (98 * took(line)) / whole}%`, height: 12, rx: 2 }),
    );
  const state = (line) =>
    line.state === "waiting" && ended
      ? badge("plain", "stopped")
      : [
          badge(tone(line), line.state === "dead" ? "failed" : line.state),
          line.state === "waiting" && line.due && ` until ${moment(line.due)}`,
        ];
  const columns = [
    ["Name", (line) => (line.queue ? jobLink(line.queue, `${id}/:${line.name}`, line.name) : h("span.code", visible(line.name)))],
    ["Kind", (line) => line.kind],
    ["State", state],
    ["Start", (line) => `${line.kind === "undo" && line.ended ? "ended " : ""}${moment(line.started)}`],
    ["Duration", (line) => (line.kind === "undo" ? "–" : span(took(line))), "number"],
    ["Time", bar],
    ["Attempts", (line) => (line.kind === "step" ? count(line.attempts) : "–"), "number"],
    ["Last error", (line) => visible(line.error ?? "–"), "prose"],
  ];
  return card(
    "Timeline",
    table("Timeline", columns, lines),
    rows.length < total &&
      h("p.foot", `These are ${rows.length} of ${plural(total, "step")}: first those that failed or wait. For all, run: loom jobs show`),
  );
}
