// The maps of applications, and one map with its indexes, subscriptions, updates and shape.
// The key browser shows the records.
import { h, card, table, heading, field, form, route, badge, note } from "./dom.js";
import { count, duration, moment, plural } from "./format.js";
import { call } from "./api.js";
import { toBase64, parse, nameOf, visible } from "./bytes.js";
import { indexSearch } from "./keys.js";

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
  ["Member", (row) => code(row.member)],
  ["Stored as", (row) => visible(row.type), "prose"],
];

export function maps({ prefix = "" }) {
  const go = (fields) => (location.hash = route("maps", { prefix: toBase64(parse(fields.prefix)) }));
  const filter = () => field("Maps that begin with", { name: "prefix", value: nameOf(prefix) });
  return {
    title: "Maps",
    every: 5000,
    load: () => call("maps", { prefix }),
    head: () =>
      heading("Maps", "The typed records of applications.", form("form.search", go, filter(), h("button", "Show"))),
    body: ({ rows, more, complete }) =>
      card(
        null,
        table("Maps", MAPS, rows, "There is no such map that you may read."),
        more && h("p.foot", "There are more than this list can hold. Enter the start of a name."),
        !complete && h("p.foot", "A map with neither a shape nor an index may be missing. Enter its name and a slash."),
      ),
  };
}

export function map({ name = "" }) {
  return {
    title: "Map",
    every: 5000,
    load: () => call("map", { name }),
    head: () => heading(h("span.code", nameOf(name))),
    body: ({ prefix, records, indexes, subscriptions, updates, ...rest }) => [
      h("p", h("a", { href: route("keys", { prefix }) }, `Browse ${plural(records, "record")}`)),
      indexSearch(prefix, indexes),
      card("Indexes", table("Indexes", INDEXES, indexes, "The map has no index.")),
      card("Subscriptions", table("Subscriptions", SUBSCRIPTIONS, subscriptions, "There is none that you may see.")),
      updates.length > 0 && card("Updates", table("Updates", UPDATES, updates)),
      card("Shape", shapeOf(rest)),
    ],
  };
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
