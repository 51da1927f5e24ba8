// Locks, leases and watches. The member leaves out the rows that the user's roles do not allow.
import { h, card, table, heading, note, badge } from "./dom.js";
import { count, duration } from "./format.js";
import { call } from "./api.js";
import { nameOf, keyLink, preview, rangeOf } from "./bytes.js";

const list = (title, text, columns, empty) => () => ({
  title,
  every: 3000,
  load: () => call(title.toLowerCase()),
  head: () => heading(title, text),
  body: ({ rows, more, silent }) => [
    card(null, table(title, columns, rows, empty), more && h("p.foot", "There are more than this list can hold.")),
    silent?.length > 0 && note("warn", `No response from ${silent.join(", ")}. Their watches are not in the list.`),
  ],
});

const claim = (key) => keyLink(key, nameOf(key).split("/").at(-1));
const some = (links, all) => h("span.links", links, all > links.length && `and ${count(all - links.length)} more`);

export const locks = list(
  "Locks",
  "Locks and elections. The oldest claim holds, and each claim is named after its lease.",
  [
    ["Name", (lock) => h("b.code", nameOf(lock.name)), "key"],
    ["Holder", (lock) => claim(lock.holder.key)],
    ["Holder's value", (lock) => h("span.code", preview(lock.holder)), "clip"],
    ["Since revision", (lock) => count(lock.holder.created), "number"],
    ["Waiting", (lock) => some(lock.next.map(claim), lock.waiting), "prose"],
  ],
  "No lock is held.",
);

export const leases = list(
  "Leases",
  "The lease that ends next comes first. Its keys are deleted with it.",
  [
    ["Lease", (lease) => h("span.code", lease.id)],
    ["Time left", (lease) => duration(lease.remaining), "number"],
    ["Granted for", (lease) => duration(lease.granted), "number"],
    ["Owner", (lease) => lease.owner ?? "–"],
    [
      "Keys",
      (lease) =>
        some(
          lease.keys.map((key) => keyLink(key)),
          lease.keyCount,
        ),
      "prose",
    ],
  ],
  "There is no lease.",
);

export const watches = list(
  "Watches",
  "Open watches on all members. A watch is behind while it reads history, or when its reader is slow.",
  [
    ["Member", (watch) => watch.member],
    ["Keys", rangeOf, "prose"],
    ["Watches", (watch) => count(watch.count), "number"],
    ["Behind", (watch) => (watch.behind ? badge("warn", count(watch.behind)) : "0"), "number"],
  ],
  "No watch is open.",
);
