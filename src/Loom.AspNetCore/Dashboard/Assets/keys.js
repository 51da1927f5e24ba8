// The key browser: one level of folders, or the records with a value in an index, a page at a time.
import { h, card, table, heading, field, select, form, route, badge, note } from "./dom.js";
import { count, size, plural } from "./format.js";
import { call, session } from "./api.js";
import { fromBase64, toBase64, show, parse, nameOf, keyLink, preview, rangeOf } from "./bytes.js";

const SLASH = 47;

export function keys({ prefix = "", end, from, index, value }) {
  let grants;
  let indexes = [];
  const go = (fields) => (location.hash = route("keys", { prefix: toBase64(parse(fields.prefix)) }));
  return {
    title: "Keys",
    every: 5000,
    load: async () => {
      try {
        indexes = await indexesOf(prefix);
        return await (index ? call("find", { prefix, index, value, from }) : call("keys", { prefix, end, from }));
      } catch (error) {
        if (error.status === 403) grants = await call("grants", { user: session.user }).catch(() => null);
        throw error;
      }
    },
    head: () => [
      heading(
        "Keys",
        "As this member has them now.",
        form(
          "form.search",
          go,
          field("Keys that begin with", { name: "prefix", value: nameOf(prefix) }),
          h("button", "Show"),
        ),
      ),
      crumbs(prefix),
      indexSearch(prefix, indexes, index, value),
    ],
    help: () =>
      grants?.rows.length > 0 &&
      card(
        "You may read",
        h(
          "ul.plain",
          grants.rows.map((range) => h("li", rangeOf(range))),
        ),
      ),
    body: ({ rows, total, next, holds, lacking }) =>
      card(
        null,
        lacking && note("warn", `The result may be incomplete. ${lacking}.`),
        table(
          "Keys",
          columns(end ? 0 : fromBase64(prefix).lastIndexOf(SLASH) + 1),
          rows,
          index ? `No record has this value. The index holds this: ${holds}` : "There is no such key.",
        ),
        h(
          "p.foot",
          h("span", plural(total, "key")),
          from && h("a", { href: route("keys", { prefix, end, index, value }) }, "First page"),
          next && h("a", { href: route("keys", { prefix, end, index, value, from: next }) }, "Next page"),
        ),
      ),
  };
}

/** The form that finds the records under a prefix by one of their map's indexes. */
export function indexSearch(prefix, indexes, index, value) {
  if (!indexes.length) return null;
  return form(
    "form.search.filters",
    (fields) => (location.hash = route("keys", { prefix, ...fields })),
    select(
      "Index",
      "index",
      indexes.map(({ id, name }) => [id, name, id === index]),
    ),
    field("Indexed value", { name: "value", value }),
    h("button", "Find"),
  );
}

/** The indexes of the map whose records the prefix shows. A user who may read only some of those gets none. */
async function indexesOf(prefix) {
  if (!nameOf(prefix).endsWith("/r/")) return [];
  try {
    return (await call("indexes", { prefix })).rows;
  } catch (error) {
    if (error.status === 403) return [];
    throw error;
  }
}

/** A link to each folder above a key. */
export function crumbs(key) {
  const bytes = fromBase64(key);
  const ends = [...bytes.keys()].filter((i) => bytes[i] === SLASH).slice(0, 30);
  const link = (end, i) =>
    h(
      "a.code",
      { href: route("keys", { prefix: toBase64(bytes.subarray(0, end + 1)) }) },
      show(bytes.subarray(i ? ends[i - 1] + 1 : 0, end + 1)),
    );
  return bytes.length > 0 && h("p.crumbs", h("a", { href: route("keys") }, "All keys"), ends.map(link));
}

function columns(hidden) {
  const isFolder = (row) => row.count != null;
  const recordName = ({ map, key }) => (hidden ? key : `${map}/r/${key}`);
  const name = (row) =>
    row.record ? recordName(row.record) : show(fromBase64(row.key).subarray(hidden)) || nameOf(row.key);
  const folder = (row) => h("a.code.folder", { href: route("keys", { prefix: row.key }) }, name(row));
  return [
    [
      "Key",
      (row) =>
        isFolder(row) ? folder(row) : [keyLink(row.key, name(row)), row.leased && [" ", badge("plain", "lease")]],
      "key",
    ],
    [
      "Value",
      (row) => (isFolder(row) ? h("span.muted", plural(row.count, "key")) : h("span.code", preview(row))),
      "clip",
    ],
    ["Size", (row) => !isFolder(row) && size(row.size), "number"],
    ["Version", (row) => !isFolder(row) && count(row.version), "number"],
    ["Revision", (row) => !isFolder(row) && count(row.revision), "number"],
  ];
}
