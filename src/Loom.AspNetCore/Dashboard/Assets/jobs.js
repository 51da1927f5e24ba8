// The queues, who runs their jobs, and the schedules and jobs of one queue.
import { h, card, table, heading, route, badge, field, form } from "./dom.js";
import { count, clock, moment } from "./format.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";
import { show } from "./bytes.js";
import { steer } from "./actions.js";

export const TONES = { running: "lead", waiting: "plain", dead: "bad", cancelled: "warn", done: "good" };
const STATES = Object.keys(TONES);
// Scheduled and retrying jobs are among the waiting ones.
const LISTS = ["running", "waiting", "scheduled", "retrying", "dead", "cancelled", "done"];
const WAITS = { retry: "its next attempt", time: "its time", steps: "other steps", worker: "a worker" };

/** Applications choose ids, kinds and errors. Invisible letters in them become escapes, as in keys. */
export const visible = (text) => show(new TextEncoder().encode(text));
export const jobLink = (queue, id, text = id) => h("a.code", { href: route("job", { queue, id }) }, visible(text));
export const attempts = (job) =>
  job.isGraph ? "–" : [job.takeovers > 0 && [badge("warn", "taken over"), " "], `${job.attempts} of ${job.maxAttempts}`];
export const action = (text, request) =>
  cluster.now.root &&
  h("button", { type: "button", onclick: () => steer(`${text}: ${visible(request.id ?? request.queue)}`, request) }, text);

export const jobs = ({ queue, state = "running", kind, after }) => ({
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
    const list = await call("jobs", { queue: name, state, kind, after });
    return { queues, chosen, list, schedules: chosen.schedules > 0 && (await call("schedules", { queue: name })) };
  },
  head: () => heading("Jobs", "When a worker dies, its lease ends, and other workers take its jobs over."),
  help: () =>
    form(
      "form.search",
      (fields) => (location.hash = route("jobs", fields)),
      field("Queue", { name: "queue" }),
      h("button", "Show"),
    ),
  body: ({ queues, chosen, list, schedules }) => [
    queueCard(queues),
    chosen && jobCard(chosen, { state, kind, after }, list),
    schedules && scheduleCard(chosen.name, schedules),
    workerCard(),
  ],
});

function jobCard(chosen, { state, kind, after }, list) {
  const queue = chosen.name;
  const hasEnded = ["dead", "cancelled", "done"].includes(state);
  const columns = [
    ["Job", (job) => jobLink(queue, job.id)],
    ["Worker", (job) => visible(job.worker ?? "–")],
    ["Attempts", attempts, "number"],
    ["Kind", (job) => [job.kind ? visible(job.kind) : !job.isGraph && "–", job.isGraph && [" ", badge("plain", "graph")]]],
    ["Created", (job) => moment(job.created)],
    state === "waiting" && ["Waits for", (job) => WAITS[job.waitsFor]],
    hasEnded
      ? ["Ended", (job) => moment(job.ended)]
      : ["Due", (job) => (job.due > Date.now() + 43_200_000 ? moment : clock)(job.due)],
    ["Last error", (job) => visible(job.error ?? "–"), "prose"],
  ];
  const address = (changes) => route("jobs", { queue, state, kind, ...changes });
  const choice = (one) => h("a", { href: address({ state: one }), "aria-current": one === state && "true" }, one);
  const empty = list.next
    ? "None was found among 20,000 jobs. The next page searches further."
    : kind || after
      ? "No such job was found."
      : `No job is ${state}.`;
  return card(
    `Jobs of ${visible(queue)}`,
    h("div.heading", h("div.choices", LISTS.map(choice)), h("div.links", queueActions(chosen, state === "dead" && !kind))),
    h(
      "div.heading",
      form(
        "form.search",
        (fields) => (location.hash = address(fields)),
        field("Only this kind", { name: "kind", value: kind }),
        h("button", "Filter"),
      ),
      form(
        "form.search",
        ({ id }) => (location.hash = route("job", { queue, id })),
        field("Id of a job", { name: "id", required: true }),
        h("button", "Show"),
      ),
    ),
    table("Jobs", columns.filter(Boolean), list.rows, empty),
    h(
      "div.foot",
      after && h("a", { href: address() }, "First page"),
      list.next && h("a", { href: address({ after: list.next }) }, "Next page"),
    ),
  );
}

/** The actions on dead jobs take all kinds, so they must not stand beside a list of one kind. */
function queueActions({ name: queue, paused, dead }, listsAllDead) {
  return [
    listsAllDead &&
      dead > 0 && [
        action("Retry all dead jobs", { action: "retry-dead", queue }),
        action("Delete all dead jobs", { action: "delete-dead", queue }),
      ],
    paused ? action("Resume queue", { action: "resume", queue }) : action("Pause queue", { action: "pause", queue }),
  ];
}

function scheduleCard(queue, { rows, more }) {
  const columns = [
    ["Schedule", ({ name }) => visible(name)],
    ["When", ({ cron, zone }) => visible(`${cron} (${zone})`)],
    ["Kind", ({ kind }) => visible(kind ?? "–")],
    ["Next", ({ next }) => moment(next)],
    ["Last job", ({ last }) => (last ? jobLink(queue, last) : "–")],
    cluster.now.root && ["Action", ({ name }) => action("Run now", { action: "trigger", queue, id: name })],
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
    return queue[state] > 0 ? h("a.count", link, state === "dead" ? badge("bad", `${text} dead`) : text) : text;
  };
  const status = ({ paused, stalled, limit }) => [
    paused ? badge("warn", "paused") : stalled ? badge("bad", "no worker takes its jobs") : "active",
    limit != null && `, at most ${count(limit)} at once`,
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

function workerCard() {
  const workers = Object.entries(cluster.now.workers ?? {}).sort(([a], [b]) => a.localeCompare(b));
  const max = Math.max(1, ...workers.map(([, running]) => running));
  const columns = [
    ["Worker", ([name]) => visible(name)],
    ["Running jobs", ([name, value]) => [h("meter", { value, max, "aria-label": `Jobs of ${name}` }), ` ${value}`]],
  ];
  return cluster.now.root && card("Workers", table("Workers", columns, workers, "No job is running."));
}
