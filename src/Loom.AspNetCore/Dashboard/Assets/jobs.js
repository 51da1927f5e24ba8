// The queues, who runs their jobs, and the jobs of one queue in one state.
import { h, card, table, heading, route, badge, field, form } from "./dom.js";
import { count, clock, moment } from "./format.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";
import { show } from "./bytes.js";
import { steer } from "./actions.js";

export const TONES = { running: "lead", waiting: "plain", dead: "bad", cancelled: "warn", done: "good" };
const STATES = Object.keys(TONES);

/** Applications choose ids, kinds and errors. Invisible letters in them become escapes, as in keys. */
export const visible = (text) => show(new TextEncoder().encode(text));
export const jobLink = (queue, id, text = id) => h("a.code", { href: route("job", { queue, id }) }, visible(text));
export const attempts = (job) =>
  job.isGraph ? "–" : [job.takeovers > 0 && [badge("warn", "taken over"), " "], `${job.attempts} of ${job.maxAttempts}`];
export const action = (text, request) =>
  cluster.now.root &&
  h("button", { type: "button", onclick: () => steer(`${text}: ${visible(request.id ?? request.queue)}`, request) }, text);

export const jobs = ({ queue, state = "running" }) => ({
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
    return { queues, chosen, list: await call("jobs", { queue: name, state }) };
  },
  head: () => heading("Jobs", "When a worker dies, its lease ends, and other workers take its jobs over."),
  help: () =>
    form(
      "form.search",
      (fields) => (location.hash = route("jobs", fields)),
      field("Queue", { name: "queue" }),
      h("button", "Show"),
    ),
  body: ({ queues, chosen, list }) => [queueCard(queues), chosen && jobCard(chosen, state, list), workerCard()],
});

function jobCard(chosen, state, list) {
  const queue = chosen.name;
  const columns = [
    ["Job", (job) => jobLink(queue, job.id)],
    ["Worker", (job) => visible(job.worker ?? "–")],
    ["Attempts", attempts, "number"],
    ["Kind", (job) => [job.kind ? visible(job.kind) : !job.isGraph && "–", job.isGraph && [" ", badge("plain", "graph")]]],
    ["Created", (job) => moment(job.created)],
    ["waiting", "running"].includes(state)
      ? ["Due", (job) => (job.due > Date.now() + 43_200_000 ? moment : clock)(job.due)]
      : ["Ended", (job) => moment(job.ended)],
    ["Last error", (job) => visible(job.error ?? "–"), "prose"],
  ];
  const choice = (one) =>
    h("a", { href: route("jobs", { queue, state: one }), "aria-current": one === state && "true" }, one);
  return card(
    `Jobs of ${visible(queue)}`,
    h(
      "div.heading",
      h("div.choices", STATES.map(choice)),
      form(
        "form.search",
        ({ id }) => (location.hash = route("job", { queue, id })),
        field("Id of a job", { name: "id", required: true }),
        h("button", "Show"),
      ),
      chosen.paused ? action("Resume queue", { action: "resume", queue }) : action("Pause queue", { action: "pause", queue }),
    ),
    table("Jobs", columns, list.rows, list.more ? "No such job was found." : `No job is ${state}.`),
    list.more && h("p.foot", "There may be more. For all, run: loom jobs list"),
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
    ["Schedules", (queue) => queue.schedules.join("; ") || "–", "prose"],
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
    ["Worker", ([name]) => name],
    ["Running jobs", ([name, value]) => [h("meter", { value, max, "aria-label": `Jobs of ${name}` }), ` ${value}`]],
  ];
  return cluster.now.root && card("Workers", table("Workers", columns, workers, "No job is running."));
}
