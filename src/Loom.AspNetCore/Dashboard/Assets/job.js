// One job: its state, its data, and the steps of a graph.
import { h, card, table, heading, route, badge, note } from "./dom.js";
import { count, moment, plural, size } from "./format.js";
import { call } from "./api.js";
import { fromBase64, toBase64, linesOf } from "./bytes.js";
import { listing } from "./key.js";
import { picture } from "./graph.js";
import { TONES, action, attempts, jobLink, visible } from "./jobs.js";

export const job = ({ queue = "", id = "" }) => ({
  title: "Job",
  every: 2000,
  load: () => call("job", { queue, id }),
  head: () => [
    heading(h("span.code", visible(id))),
    h("p.crumbs", h("a", { href: route("jobs", { queue }) }, `Jobs of ${visible(queue)}`)),
  ],
  body: (job) => [
    job.steps && steps(queue, job),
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

function textOf(text) {
  const bytes = new TextEncoder().encode(text.replaceAll("\r\n", "\n"));
  return { value: toBase64(bytes), size: bytes.length };
}

function facts(queue, job) {
  const rows = [
    ["State", badge(TONES[job.state], job.state)],
    ["Kind", job.kind && visible(job.kind)],
    ["Step of", job.graph && jobLink(queue, job.graph)],
    ["Attempts", !job.steps && attempts(job)],
    ["Worker", job.worker && visible(job.worker)],
    ["Priority", job.priority !== 0 && count(job.priority)],
    ["Concurrency key", job.concurrencyKey && visible(job.concurrencyKey)],
    ["Created", moment(job.created)],
    ["Due", job.due && moment(job.due)],
    ["Ended", job.ended && moment(job.ended)],
  ];
  const request = (name) => ({ action: name, queue, id: job.id });
  return card(
    "Job",
    h(
      "dl.facts",
      rows.filter(([, fact]) => fact).map(([name, fact]) => [h("dt", name), h("dd", fact)]),
    ),
    h(
      "div.foot",
      ["dead", "cancelled"].includes(job.state) && action("Retry", request("retry")),
      job.state === "waiting" && job.due > Date.now() && action("Run now", request("retry")),
      ["waiting", "running"].includes(job.state) && action("Cancel job", request("cancel")),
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

function steps(queue, { steps: { rows, total, done } }) {
  if (total == null) return note("warn", "This graph is too large for the page. Run: loom jobs show");
  const isWhole = rows.length === total;
  const columns = [
    ["Step", (step) => jobLink(queue, step.id, step.name)],
    ["State", (step) => badge(TONES[step.state], step.state)],
    ["Kind", (step) => visible(step.kind ?? "–")],
    ["Attempts", attempts, "number"],
    isWhole && ["After", (step) => step.after.map((i) => visible(rows[i].name)).join(", ") || "–", "key"],
    ["Last error", (step) => visible(step.error ?? "–"), "key"],
  ];
  const boxes = rows.map(({ id, name, state, after }) => ({
    label: visible(name),
    state,
    after,
    tone: TONES[state],
    href: route("job", { queue, id }),
  }));
  return card(
    `${count(done)} of ${plural(total, "step")} done`,
    isWhole && total > 0 && picture(boxes),
    table("Steps", columns.filter(Boolean), rows, "The graph has no steps."),
    !isWhole &&
      h("p.foot", `Too many steps for a picture. These are ${rows.length}, dead ones first. For all, run: loom jobs show`),
  );
}
