// The queues, who runs their jobs, and the jobs of one queue in one state.
import { h, card, table, heading, route, badge, field, form } from "./dom.js";
import { count, clock, moment } from "./format.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";

const STATES = ["running", "waiting", "dead", "cancelled", "done"];

export const jobs = ({ queue, state = "running" }) => ({
  title: "Jobs",
  every: 2000,
  load: async () => {
    // A user may have the right to read one queue, and not the list of all.
    const queues = await call("queues").catch((error) =>
      error.status === 403 && queue ? call("queues", { queue }) : Promise.reject(error),
    );
    const name = queue ?? queues.rows[0]?.name;
    return { queues, name, list: name && (await call("jobs", { queue: name, state })) };
  },
  head: () => heading("Jobs", "When a worker dies, its lease ends, and other workers take its jobs over."),
  help: () =>
    form(
      "form.search",
      (fields) => (location.hash = route("jobs", fields)),
      field("Queue", { name: "queue" }),
      h("button", "Show"),
    ),
  body: ({ queues, name, list }) => [
    h("div.halves", queueCard(queues), workerCard()),
    list &&
      card(
        `Jobs of ${name}`,
        h(
          "div.choices",
          STATES.map((one) =>
            h("a", { href: route("jobs", { queue: name, state: one }), "aria-current": one === state && "true" }, one),
          ),
        ),
        table("Jobs", JOB_COLUMNS, list.rows, list.more ? "No such job was found." : `No job is ${state}.`),
        list.more && h("p.foot", "There may be more. For all, run: loom jobs list"),
      ),
  ],
});

const JOB_COLUMNS = [
  ["Job", (job) => h("span.code", job.id)],
  ["Worker", (job) => job.worker ?? "–"],
  [
    "Attempts",
    (job) => [job.takeovers > 0 && [badge("warn", "taken over"), " "], `${job.attempts} of ${job.maxAttempts}`],
    "number",
  ],
  ["Created", (job) => moment(job.created)],
  ["Due", (job) => (job.due > Date.now() + 43_200_000 ? moment : clock)(job.due)],
  ["Last error", (job) => job.error ?? "–", "prose"],
];

function queueCard({ rows, more }) {
  const columns = [
    ["Queue", ({ name }) => h("a", { href: route("jobs", { queue: name }) }, name)],
    ["Waiting", (queue) => count(queue.waiting), "number"],
    ["Running", (queue) => count(queue.running), "number"],
    ["Ended", (queue) => count(queue.ended), "number"],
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
