// The key browser: one level of folders, or the records of a map that meet a filter, a page at a time.
import { h, card, table, heading, field, form, route, badge, note } from "./dom.js";
import { count, size, plural } from "./format.js";
import { call, session } from "./api.js";
import { fromBase64, toBase64, show, parse, nameOf, keyLink, preview, rangeOf, visible } from "./bytes.js";

const SLASH = 47;

export function keys({ prefix = "", end, from, where, order }) {
  let grants;
  const isQuery = Boolean(where || order);
  const go = (fields) => (location.hash = route("keys", { prefix: toBase64(parse(fields.prefix)) }));
  return {
    title: "Keys",
    // A query may read the whole map, so an open page repeats it rarely.
    every: isQuery ? 60_000 : 5000,
    load: async () => {
      try {
        return await (isQuery ? call("find", { prefix, where, order, from }) : call("keys", { prefix, end, from }));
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
      nameOf(prefix).endsWith("/r/") && filterBox(prefix, where, order),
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
    body: ({ rows, total, next, read, index, advice, leftOut, versionNote }) =>
      card(
        null,
        leftOut && note("warn", `The result may be incomplete. ${leftOut}.`),
        table(
          "Keys",
          columns(end ? 0 : fromBase64(prefix).lastIndexOf(SLASH) + 1),
          rows,
          isQuery ? "No record matches." : "There is no such key.",
        ),
        h(
          "p.foot",
          h("span", plural(total, "key")),
          from && h("a", { href: route("keys", { prefix, end, where, order }) }, "First page"),
          next && h("a", { href: route("keys", { prefix, end, where, order, from: next }) }, "Next page"),
        ),
        isQuery &&
          h("p.foot", `This page has read ${plural(read, "record")} by ${index ? `the index ${visible(index)}` : "key"}.`),
        advice && h("p.foot", "Advice:", h("span.code", visible(advice))),
        versionNote && h("p.foot", versionNote),
      ),
  };
}

/** The form that filters and sorts the records under a prefix, as `loom map find` does. */
export function filterBox(prefix, where, order) {
  return form(
    "form.search.filters",
    (fields) => (location.hash = route("keys", { prefix, ...fields })),
    field("Where", { name: "where", value: where, placeholder: 'City == "Oslo"' }),
    field("Order by", { name: "order", value: order, placeholder: "Name desc" }),
    h("button", "Find"),
  );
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
