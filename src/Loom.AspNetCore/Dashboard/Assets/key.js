// One key: its versions, the value of one, and the difference to another.
import { h, card, table, heading, route, badge, note } from "./dom.js";
import { count, size, moment } from "./format.js";
import { call } from "./api.js";
import { fromBase64, toBase64, nameOf, preview, linesOf, visible } from "./bytes.js";
import { crumbs } from "./keys.js";
import { diff } from "./diff.js";

const [CONTEXT, MOST_LINES] = [3, 3000];

/** at: the revision to show, by default the newest. since: the one to compare with, by default the one before. */
export function key(parameters) {
  const { key, upTo, raw } = parameters;
  const link = (changes, text, label) =>
    h("a", { href: route("key", { ...parameters, ...changes }), "aria-label": label }, text);
  let pair = { name: "" };

  async function load() {
    const history = await call("history", { key, upTo: +upTo || 0 });
    const versions = history.rows.filter((row) => !row.deleted).map((row) => row.revision);
    const at = +parameters.at || versions[0];
    const older = versions.find((revision) => revision < at) ?? (history.next && Math.min(history.next, at - 1));
    const since = +parameters.since || older;
    if (pair.name !== `${since} ${at}`) {
      const [before, after] = await Promise.all([since, at].map((revision) => revision && read(revision)));
      const [old, lines] = [before, after].map((value) => value && linesOf(value, raw));
      pair = { name: `${since} ${at}`, before, after, lines, changes: old && lines && fold(diff(old, lines)) };
    }
    return { history, ...pair };
  }

  // The key did not exist then, or the revision was compacted meanwhile.
  const read = (revision) =>
    call("value", { key, revision }).catch((error) =>
      [404, 410].includes(error.status) ? null : Promise.reject(error),
    );

  function versions({ history: { rows, next, compacted }, before, after }) {
    const choice = ({ revision, deleted }) => {
      if (deleted) return null;
      if (revision === after?.revision) return badge("lead", "shown");
      const compare = link({ at: after?.revision, since: revision }, "Compare", `Compare with revision ${revision}`);
      const show = link({ at: revision, since: null }, "Show", `Show revision ${revision}`);
      return h("span.links", show, revision === before?.revision ? badge("plain", "compared") : compare);
    };
    const columns = [
      ["Time", (row) => moment(row.time)],
      ["Revision", (row) => count(row.revision), "number"],
      ["Value", (row) => (row.deleted ? badge("bad", "deleted") : h("span.code", preview(row))), "clip"],
      ["Choose", choice],
    ];
    return card(
      "History",
      table("Versions", columns, rows, "This member has no version of the key."),
      h(
        "p.foot",
        upTo && link({ upTo: null }, "Newest versions"),
        next
          ? link({ upTo: next, at: after?.revision }, "Older versions")
          : compacted > 0 && `History before revision ${count(compacted)} was compacted.`,
      ),
    );
  }

  function values({ before, after, lines, changes }) {
    if (!after) return note("plain", "There is no value at this revision.");
    const isCut = (row) => row && fromBase64(row.value).length < (row.shownSize ?? row.size);
    const cut = [before, after].find(isCut);
    const { record } = after;
    return [
      record &&
        note(
          "plain",
          `Record ${record.key} of the map `,
          h("a", { href: route("map", { name: toBase64(new TextEncoder().encode(record.map)) }) }, visible(record.map)),
          `, with version ${record.version} of its type. To correct it, run: loom map put`,
        ),
      cut &&
        note(
          "warn",
          `Only the first ${size(fromBase64(cut.value).length)} are shown and compared. For all, run: loom get`,
        ),
      changes && card(`Changes from revision ${before.revision} to ${after.revision}`, listing("Changes", changes)),
      card(
        `Value at revision ${after.revision}`,
        listing(
          "Value",
          lines.map((line) => ["", line]),
        ),
        h(
          "p.foot",
          h(
            "span",
            `${size(after.size)}, version ${count(after.version)}, created at revision ${count(after.created)}`,
          ),
          link({ raw: raw ? null : "1" }, raw ? "Indent JSON" : "Do not indent JSON"),
        ),
      ),
    ];
  }

  return {
    title: "Key",
    every: 5000,
    load,
    head: () => [heading(h("span.code", nameOf(key))), crumbs(key)],
    body: (data) => h("div.halves", versions(data), h("div.stack", values(data))),
  };
}

/** Leaves out the unchanged lines that are far from a change. */
function fold(lines) {
  const isNear = (i) => lines.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).some(([sign]) => sign !== " ");
  if (lines.every(([sign]) => sign === " ")) return [["", "The lines are the same."]];
  return lines.flatMap((line, i) => (isNear(i) ? [line] : i === 0 || isNear(i - 1) ? [[" ", "⋯"]] : []));
}

export function listing(label, lines) {
  const line = ([sign, text]) => h({ "+": "ins", "-": "del" }[sign] ?? "span", `${sign && sign + " "}${text}\n`);
  return [
    h("pre", { tabindex: 0, role: "group", "aria-label": label }, lines.slice(0, MOST_LINES).map(line)),
    lines.length > MOST_LINES &&
      note("warn", `Only the first ${count(MOST_LINES)} of ${count(lines.length)} lines are shown.`),
  ];
}
