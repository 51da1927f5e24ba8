// The first view: is it well, what can be lost, who leads, how busy, how slow, how full, and what happened.
import { h, card, badge, note, table, route } from "./dom.js";
import { count, rate, percent, millis, size, plural, clock, moment } from "./format.js";
import { cluster, otherPages, readsOf } from "./cluster.js";
import { call } from "./api.js";
import { map } from "./map.js";
import { charts } from "./chart.js";
import { eventTable } from "./events.js";

const SIGNS = { good: "M7 12.5l3.5 3.5L17 9", warn: "M12 7v6m0 4h0", bad: "M8 8l8 8m0-8l-8 8", plain: "M12 7h0m0 4v6" };

export const overview = ({ span }, draw) => {
  const past = charts(span);
  return {
    title: "Overview",
    every: 30_000,
    load: async () => {
      // Without their past, the charts still show what the stream brings.
      past.load().then(draw, () => {});
      return cluster.now.root && (await call("events", { limit: 40 }).catch(() => null));
    },
    head: () => {
      const { now } = cluster;
      return [
        verdict(now),
        tiles(now),
        h(
          "div.middle",
          h("section.card.atlas", h("h2", "Datacenters and round trips"), map(now)),
          past.choices(),
          past.draw("Writes a second", "writes", rate, (load) => rate(load?.writes)),
          past.draw("Commit latency, 99th percentile", "p99", millis, (load) => millis(load?.p99)),
        ),
        h("div.datacenters", now.datacenters.map(datacenter)),
      ];
    },
    body: (events) =>
      events &&
      cluster.now.root &&
      card(
        "Latest events",
        eventTable(events.rows, clock, 6),
        h("p.foot", h("a", { href: route("events") }, "All events")),
      ),
  };
};

export const stateBadge = (member) => badge(member.tone, member.state);
export const roleBadge = (member) =>
  member.change
    ? badge("warn", `${member.leads ? "leader" : member.role}, ${member.change}`)
    : member.leads
      ? badge("lead", "leader")
      : member.role;
const observersOf = (members) => members.reduce((all, { report }) => all + (report?.observers ?? 0), 0);

function verdict({ verdict: { tone, headline, details }, findings, leader, observer }) {
  const { autopilot, activity } = leader?.report ?? {};
  return h(
    `section.verdict.${tone}`,
    h(
      "svg",
      { viewBox: "0 0 24 24", "aria-hidden": "true" },
      h("circle", { cx: 12, cy: 12, r: 12 }),
      h("path", { d: SIGNS[tone] }),
    ),
    h(
      "div",
      h("h1", headline),
      details ? h("p", details) : null,
      origin(cluster.now),
      observer ? h("p", "Only the page of a member shows the health of the members.", otherPages()) : null,
      !observer && !leader && otherPages().length > 0 ? h("p", "See what the other members say:", otherPages()) : null,
      tone !== "good" && autopilot && !activity.is_autopilot_idle ? h("p", `Autopilot: ${autopilot}`) : null,
      [...Map.groupBy(findings, ({ code }) => code)].map(([code, same]) =>
        note(
          same[0].severity === "critical" ? "bad" : "warn",
          `${code}: ${same.map(({ seen }) => seen).join(" ")} ${same[0].fix}`,
        ),
      ),
    ),
  );
}

/** Which cluster this is, and how far back one can go. */
function origin({ cluster: id, copyOf, historySince, archivedSince, compacted }) {
  const reach = historySince
    ? `History reaches back to ${moment(historySince)} (revision ${count(Math.max(1, compacted))}).`
    : "History has no write yet.";
  const archive = archivedSince ? ` The archive reaches back to ${moment(archivedSince)}.` : "";
  return id && h("p.origin", `Cluster ${id}${copyOf ? `, a copy of ${copyOf}` : ""}. ${reach}${archive}`);
}

function tiles({ members, leader, term, load, size: used, quota, keys, revision, datacenters, observer }) {
  const tile = (label, value, ...more) => h("div.card", h("dt", label), h("dd", h("strong", value), h("span", more)));
  const unwell = [
    ...Map.groupBy(
      members.filter(({ tone }) => tone !== "good"),
      ({ state }) => state,
    ),
  ];
  const well = members.filter(({ tone }) => tone === "good").length;
  const [failures, slowest] = observer
    ? ["not asked", "not asked"]
    : [
        load?.failed ? `${rate(load.failed)} a second fail` : "none fail",
        load?.p99 ? `median; p99 ${millis(load.p99)}` : "no writes now",
      ];
  return h(
    "dl.tiles",
    tile(
      observer ? "Members" : "Members up",
      observer ? count(members.length) : `${well} of ${members.length}`,
      unwell.map(([state, some]) => `${some.length} ${state}`).join(", ") ||
        `in ${plural(datacenters.length, "datacenter")}`,
      observersOf(members) > 0 ? `; ${plural(observersOf(members), "observer")}` : "",
    ),
    tile("Leader", leader?.name ?? "unknown", leader ? `in ${leader.datacenter}, term ${term}` : `term ${term}`),
    tile("Writes a second", rate(load?.writes), failures),
    tile("Commit latency", millis(load?.median), slowest),
    tile("Keys", count(keys), `revision ${count(revision)}`),
    tile(
      "Data",
      size(used),
      quota > 0
        ? [
            `of ${size(quota)} `,
            h("meter", { value: used / quota, high: 0.8, optimum: 0, "aria-label": "Share of the quota" }),
          ]
        : "no quota",
    ),
  );
}

function datacenter({ name, members, tone }) {
  const columns = [
    ["Member", (member) => h("b", member.name)],
    ["Role", roleBadge],
    ["State", stateBadge],
    ["Lag", (member) => count(member.lag), "number"],
    ...(observersOf(members) > 0 ? [["Observers", ({ report }) => count(report?.observers), "number"]] : []),
    ...(members[0].jobs != null ? [["Jobs", (member) => count(member.jobs), "number"]] : []),
  ];
  return h(
    `section.card.datacenter.${tone}`,
    h("h2", name),
    table(`Members in ${name}`, columns, members),
    cluster.now.readLeases && !cluster.now.observer ? h("p.foot", readLeases(members)) : null,
  );
}

function readLeases(members) {
  const holders = members.filter(({ report }) => report?.holds_read_lease).map(({ name }) => name);
  const { all, share } = readsOf(members);
  return [
    holders.length ? `Read lease: ${holders.join(", ")}.` : "No read lease.",
    all > 0 ? ` ${percent(share)} of linearizable reads are local.` : "",
  ].join("");
}
