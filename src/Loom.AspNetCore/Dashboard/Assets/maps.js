// The maps of applications, and one map with its indexes, slow queries, subscriptions, updates and shape.
// The key browser shows the records.
import { h, card, table, heading, field, form, route, badge, note } from "./dom.js";
import { count, duration, moment, plural } from "./format.js";
import { call } from "./api.js";
import { toBase64, parse, nameOf, visible } from "./bytes.js";
import { filterBox } from "./keys.js";

const TONES = {
  built: "good",
  running: "good",
  done: "good",
  "not built": "plain",
  copying: "plain",
  stopped: "warn",
  behind: "warn",
};
const stateOf = ({ state }) => badge(TONES[state] ?? "bad", state);
const code = (text) => h("span.code", visible(text));
const summary = (parts) => (parts.length ? parts.map((part) => h("div", code(part.name), " ", stateOf(part))) : "–");

const MAPS = [
  ["Map", ({ name }) => h("a.code", { href: route("map", { name }) }, nameOf(name)), "key"],
  ["Records", (map) => count(map.records), "number"],
  ["Shape", (map) => (map.hasShape ? "stored" : "none")],
  ["Indexes", (map) => summary(map.indexes)],
  ["Subscriptions", (map) => summary(map.subscriptions)],
];
const INDEXES = [
  ["Index", (index) => code(index.name)],
  ["State", stateOf],
  ["Holds", (index) => [code(index.holds), index.problem && h("div", visible(index.problem))], "prose"],
];
const SLOW = [
  ["Map", ({ map }) => h("a.code", { href: route("map", { name: map }) }, nameOf(map)), "key"],
  ["Query and advice", (one) => [code(one.form), h("div", code(one.advice ?? "No index would help."))], "prose"],
  ["Index", (one) => (one.index ? code(one.index) : "–")],
  ["Read", (one) => count(one.read), "number"],
  ["Used", (one) => count(one.used), "number"],
  ["Runs", (one) => count(one.runs), "number"],
  ["Last run", (one) => moment(one.seenAt)],
];
const SUBSCRIPTIONS = [
  ["Subscription", (one) => code(one.name)],
  ["State", stateOf],
  ["Lag", (one) => duration(one.lag), "number"],
  ["Last error", (one) => visible(one.error ?? "–"), "prose"],
];
const UPDATES = [
  ["Update", (one) => code(one.name)],
  ["State", stateOf],
  ["Checked", (one) => `${count(one.checked)} of ${count(one.total)}`, "number"],
  ["Changed", (one) => count(one.changed), "number"],
  ["Last activity", (one) => moment(one.savedAt)],
  ["Last error", (one) => visible(one.error ?? "–"), "prose"],
];
const SHAPE = [
  ["Part", (row) => visible(row.part)],
  ["Property", (row) => code(row.member)],
  ["Stored as", (row) => visible(row.type), "prose"],
];

export function maps({ prefix = "" }) {
  const go = (fields) => (location.hash = route("maps", { prefix: toBase64(parse(fields.prefix)) }));
  const filter = () => field("Maps that begin with", { name: "prefix", value: nameOf(prefix) });
  return {
    title: "Maps",
    every: 5000,
    load: () => withSlowQueries(call("maps", { prefix }), (map) => atob(map).startsWith(atob(prefix))),
    head: () =>
      heading("Maps", "The typed records of applications.", form("form.search", go, filter(), h("button", "Show"))),
    body: ({ rows, more, complete, slow }) => [
      card(
        null,
        table("Maps", MAPS, rows, "There is no such map that you may read."),
        more && h("p.foot", "There are more than this list can hold. Enter the start of a name."),
        !complete && h("p.foot", "A map with neither a shape nor an index may be missing. Enter its name and a slash."),
      ),
      slowQueries(SLOW, slow),
    ],
  };
}

export function map({ name = "" }) {
  return {
    title: "Map",
    every: 5000,
    load: () => withSlowQueries(call("map", { name }), (map) => map === name),
    head: () => heading(h("span.code", nameOf(name))),
    body: ({ prefix, records, indexes, subscriptions, updates, slow, ...rest }) => [
      h("p", h("a", { href: route("keys", { prefix }) }, `Browse ${plural(records, "record")}`)),
      filterBox(prefix),
      card("Indexes", table("Indexes", INDEXES, indexes, "The map has no index.")),
      slowQueries(SLOW.slice(1), slow),
      card("Subscriptions", table("Subscriptions", SUBSCRIPTIONS, subscriptions, "There is none that you may see.")),
      updates.length > 0 && card("Updates", table("Updates", UPDATES, updates)),
      card("Shape", shapeOf(rest)),
    ],
  };
}

/** Adds the slow queries of some maps to what a view loads. Each member has its own row of a query, and these are joined. */
async function withSlowQueries(loading, isShown) {
  const [data, { rows }] = await Promise.all([loading, call("slow-queries")]);
  const joined = new Map();
  for (const row of rows.filter(({ map }) => isShown(map)).toSorted((a, b) => b.seenAt - a.seenAt)) {
    const id = `${row.map} ${row.form}`;
    if (joined.has(id)) joined.get(id).runs += row.runs;
    else joined.set(id, row);
  }
  return { ...data, slow: [...joined.values()] };
}

function slowQueries(columns, rows) {
  const rule = "Each has read over 1,000 records, and over ten times as many as it has used. A ? stands for a value.";
  return rows.length > 0 && card("Slow queries", table("Slow queries", columns, rows), h("p.foot", rule));
}

function shapeOf({ hasShape, shape, more }) {
  if (hasShape && !shape.length) {
    return note("bad", "The shape cannot be read, so applications refuse the map. Run: loom map drop-shape");
  }
  return [
    table("Shape", SHAPE, shape, "No application has stored a shape, so nothing checks the classes of this map."),
    more && h("p.foot", "There are more members. For all, run: loom map shapes"),
  ];
}
