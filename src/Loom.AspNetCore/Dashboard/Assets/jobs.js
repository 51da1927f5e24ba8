// The queues, who runs their jobs, and the schedules and jobs of one queue.
import { h, card, table, heading, route, badge, field, form } from "./dom.js";
import { count, clock, moment, plural, span } from "./format.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";
import { show } from "./bytes.js";
import { steer } from "./actions.js";

export const TONES = { running: "lead", waiting: "plain", parked: "bad", dead: "bad", cancelled: "warn", done: "good" };
const STATES = Object.keys(TONES);
// The dialog of an action has a field "kind" of its own.
const FILTERS = { prefix: "Id begins with", jobKind: "Kind", key: "Key", error: "Error contains" };

/** Applications choose ids, kinds and errors. Invisible letters in them become escapes, as in keys. */
export const visible = (text) => show(new TextEncoder().encode(text));
export const jobLink = (queue, id, text = id) => h("a.code", { href: route("job", { queue, id }) }, visible(text));
export const attempts = (job) => [
  job.takeovers > 0 && [badge("warn", "taken over"), " "],
  `${job.attempts} of ${job.maxAttempts}`,
];
export const action = (text, request, subject = visible(request.id ?? request.queue), disabled = false) =>
  cluster.now.root && h("button", { type: "button", disabled, onclick: () => steer(`${text}: ${subject}`, request) }, text);

export function remarkOn({ state, endsAs, isUndone, isHalfDone }) {
  if (endsAs) return state === "dead" ? badge("bad", "undo failed") : badge("warn", "being undone");
  if (isHalfDone) return badge("bad", "half done");
  return isUndone && badge("plain", "undone");
}

export function waitsFor(job) {
  if (job.state === "parked") return job.isOutcomeUnknown ? "a person" : "a fixed version";
  if (job.waitsFor) return visible(job.waitsFor);
  if (job.due > Date.now()) return job.attempts > 0 ? "its next attempt" : "its time";
  return job.orderKey || job.concurrencyKey ? "a worker, or other jobs of its key" : "a worker";
}

export const jobs = ({ queue, state = "running", prefix, jobKind, key, error, afterRevision, afterKey }, draw) => ({
  title: "Jobs",
  every: 2000,
  load: async () => {
    // A user may have the right to read one queue, and not the list of all.
    const queues = await call("queues").catch((error) =>
      error.status === 403 && queue ? call("queues", { queue }) : Promise.reject(error),
    );
    const name = queue ?? queues.rows[0]?.name;
    if (!name) return { queues };
    const chosen = queues.rows.find((row) => row.name === name) ?? (await call("queues", { queue: name })).rows[0];
    const list = await call("jobs", { queue: name, state, prefix, jobKind, key, error, afterRevision: +afterRevision || 0, afterKey });
    const schedules = chosen.schedules > 0 && (await call("schedules", { queue: name }));
    return { queues, chosen, list, schedules, workers: await call("workers", { queue: name }) };
  },
  head: () => heading("Jobs", "When a worker dies, its lease ends, and other workers take its jobs over."),
  help: () =>
    form(
      "form.search",
      (fields) => (location.hash = route("jobs", fields)),
      field("Queue", { name: "queue" }),
      h("button", "Show"),
    ),
  marked: new Set(),
  body({ queues, chosen, list, schedules, workers }) {
    return [
      queueCard(queues),
      chosen && jobCard(chosen, { state, prefix, jobKind, key, error }, afterKey, list, this.marked, draw),
      schedules && scheduleCard(chosen.name, schedules),
      workers && workerCard(chosen.name, workers),
    ];
  },
});

function jobCard({ name: queue, paused }, filter, isLaterPage, list, marked, draw) {
  const { state } = filter;
  const verb = { running: "Cancel", waiting: "Cancel", parked: "Cancel", dead: "Retry", cancelled: "Retry" }[state];
  const mark = ({ id }) =>
    h("input", {
      type: "checkbox",
      "aria-label": `Choose ${visible(id)}`,
      checked: marked.has(id),
      onchange: () => (marked.delete(id) || marked.add(id), draw()),
    });
  const columns = [
    verb && cluster.now.root && ["Choose", mark],
    ["Job", (job) => [jobLink(queue, job.id), remarkOn(job) && [" ", remarkOn(job)]]],
    ["Worker", (job) => visible(job.worker ?? "–")],
    ["Attempts", attempts, "number"],
    ["Kind", (job) => visible(job.kind ?? "–")],
    ["Created", (job) => moment(job.created)],
    state === "waiting" && ["Waits for", waitsFor, "prose"],
    state === "waiting" && ["Due", (job) => (job.due > Date.now() + 43_200_000 ? moment : clock)(job.due)],
    verb !== "Cancel" && ["Ended", (job) => moment(job.ended)],
    ["Last error", (job) => visible(job.error ?? "–"), "prose"],
  ];
  const address = (changes) => route("jobs", { queue, ...filter, ...changes });
  const choice = (one) => h("a", { href: address({ state: one }), "aria-current": one === state && "true" }, one);
  const isSearch = filter.jobKind || filter.key || filter.error;
  const isFiltered = isSearch || filter.prefix;

  // A job that has left the list is no longer chosen.
  const ids = list.rows.map(({ id }) => id).filter((id) => marked.has(id));
  const onAll = (text) =>
    action(`${text} all ${isFiltered ? "that match" : `${state} jobs`}`, { action: `${text.toLowerCase()}-all`, queue, ...filter });
  return card(
    `Jobs of ${visible(queue)}`,
    h(
      "div.heading",
      h("div.choices", STATES.map(choice)),
      paused ? action("Resume queue", { action: "resume", queue }) : action("Pause queue", { action: "pause", queue }),
    ),
    h(
      "div.heading",
      form(
        "form.search.filters",
        (fields) => (location.hash = address(fields)),
        Object.entries(FILTERS).map(([name, label]) => field(label, { name, value: filter[name] })),
        h("button", "Filter"),
      ),
      form(
        "form.search",
        ({ id }) => (location.hash = route("job", { queue, id })),
        field("Id of a job", { name: "id", required: true }),
        h("button", "Show"),
      ),
    ),
    table("Jobs", columns.filter(Boolean), list.rows, isFiltered || isLaterPage ? "No such job was found." : `No job is ${state}.`),
    h(
      "div.foot",
      verb &&
        list.total > 0 && [
          action(`${verb} chosen`, { action: verb.toLowerCase(), queue, id: ids.join("\n") }, plural(ids.length, "job"), !ids.length),
          onAll(verb),
          verb === "Retry" && onAll("Delete"),
        ],
      list.total > 0 &&
        h(
          "span",
          `${isSearch ? "Among " : ""}${plural(list.total, "job")}, the newest first.`,
          list.isCut && " The page reads no further. Give the start of an id, or run: loom jobs list",
        ),
      isLaterPage && h("a", { href: address() }, "First page"),
      list.next && h("a", { href: address(list.next) }, "Next page"),
    ),
  );
}

function scheduleCard(queue, { rows, more }) {
  const actions = ({ name: id, paused }) =>
    h(
      "div.links",
      action("Run now", { action: "trigger", queue, id }),
      action(`${paused ? "Resume" : "Pause"} schedule`, { action: paused ? "resume-schedule" : "pause-schedule", queue, id }),
    );
  const columns = [
    ["Schedule", ({ name }) => visible(name)],
    ["When", ({ cron, zone }) => visible(`${cron} (${zone})`)],
    ["Kind", ({ kind }) => visible(kind ?? "–")],
    ["Next", ({ next, paused }) => (paused ? badge("warn", "paused") : moment(next))],
    ["Last job", ({ last }) => (last ? jobLink(queue, last) : "–")],
    cluster.now.root && ["Action", actions],
  ];
  return card(
    `Schedules of ${visible(queue)}`,
    table("Schedules", columns.filter(Boolean), rows, "There is no schedule."),
    more && h("p.foot", "There are more. For all, run: loom jobs schedules"),
  );
}

function queueCard({ rows, more }) {
  const counter = (state) => (queue) => {
    const text = count(queue[state]);
    const link = { href: route("jobs", { queue: queue.name, state }), "aria-label": `${text} ${state} in ${queue.name}` };
    return queue[state] > 0 ? h("a.count", link, TONES[state] === "bad" ? badge("bad", `${text} ${state}`) : text) : text;
  };
  const activity = ({ paused, overdue, withoutWorker, kindsWithoutWorker: kinds }) => {
    if (paused) return badge("warn", "paused");
    if (withoutWorker > 0) return badge("bad", kinds ? `no worker for ${visible(kinds)}` : "no worker");
    return overdue ? badge("bad", "jobs are overdue") : "active";
  };
  const status = ({ limit, rate, period, ...queue }) => [
    activity(queue),
    limit != null && `, at most ${count(limit)} at once`,
    rate != null && `, at most ${count(rate)} in ${span(period)}`,
  ];
  const columns = [
    ["Queue", ({ name }) => h("a", { href: route("jobs", { queue: name }) }, visible(name))],
    ["Status", status],
    ...STATES.map((state) => [state[0].toUpperCase() + state.slice(1), counter(state), "number"]),
    ["Schedules", (queue) => count(queue.schedules), "number"],
  ];
  return card(
    "Queues",
    table("Queues", columns, rows, "There is no queue."),
    more && h("p.foot", "There are more queues."),
  );
}

function workerCard(queue, { rows, more }) {
  const text = (name, absent) => (worker) => visible(worker[name] || absent);
  const columns = [
    ["Worker", text("name", "–")],
    ["Process", text("process", "–")],
    ["Datacenter", text("datacenter", "–")],
    ["Version", text("version", "–"), "key"],
    ["Kinds", text("kinds", "all"), "prose"],
    ["Running jobs", ({ running }) => count(running), "number"],
  ];
  return card(
    `Workers of ${visible(queue)}`,
    table("Workers", columns, rows, "The queue has no worker."),
    more && h("p.foot", "There are more. For all, run: loom jobs status --workers"),
  );
}
