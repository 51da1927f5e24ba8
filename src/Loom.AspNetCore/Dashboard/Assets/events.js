// What the members logged in the last day.
import { h, card, badge, table, heading, route } from "./dom.js";
import { clock, moment } from "./format.js";
import { call } from "./api.js";

const WARNING = 3;
const TOGETHER = 5000;

export const events = ({ only }) => ({
  title: "Events",
  every: 10_000,
  load: () => call("events"),
  head: () =>
    heading(
      "Events",
      "The last day, newest first, from all members that respond.",
      h(
        "div.choices",
        h("a", { href: route("events"), "aria-current": !only && "true" }, "All"),
        h(
          "a",
          { href: route("events", { only: "warnings" }), "aria-current": !!only && "true" },
          "Warnings and errors",
        ),
      ),
    ),
  body: ({ rows, more }) =>
    card(
      null,
      eventTable(
        rows.filter(({ level }) => !only || level >= WARNING),
        moment,
      ),
      more && h("p.foot", `Only the newest ${rows.length} events were read.`),
    ),
});

export function eventTable(rows, time = clock, most = Infinity) {
  const level = ({ level }) =>
    level >= WARNING && [level > WARNING ? badge("bad", "error") : badge("warn", "warning"), " "];
  const columns = [
    ["Time", (event) => time(event.time)],
    ["What happened", (event) => [level(event), event.text], "prose"],
    ["Seen by", ({ members }) => (members.length > 3 ? `${members.length} members` : members.sort().join(", "))],
  ];
  return table("Events", columns, fold(rows).slice(0, most), "Nothing happened.");
}

/** Every member logs an election. What several say within a few seconds is one row. */
function fold(rows) {
  const newest = new Map();
  return rows.flatMap((event) => {
    const same = newest.get(event.text);
    if (same && same.time - event.time < TOGETHER && !same.members.includes(event.member)) {
      same.members.push(event.member);
      return [];
    }
    newest.set(event.text, { ...event, members: [event.member] });
    return [newest.get(event.text)];
  });
}
