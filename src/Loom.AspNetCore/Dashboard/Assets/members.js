// All members with their figures, and the way to the changes.
import { h, card, table, heading, note } from "./dom.js";
import { count, rate, percent, millis, size, duration } from "./format.js";
import { cluster, readsOf } from "./cluster.js";
import { stateBadge, roleBadge } from "./overview.js";
import { change, add } from "./actions.js";

export const members = () => ({
  title: "Members",
  head: () => {
    const { members, root, readLeases } = cluster.now;
    const button = (member) =>
      h("button", { onclick: () => change(member), "aria-label": `Change ${member.name}` }, "Change");
    const problems = members.filter((member) => member.problem);
    return [
      heading(
        "Members",
        root ? "Each change shows its dry run first." : "Only a user with the role root can change the members.",
        root && h("button.primary", { onclick: add }, "Add a member"),
      ),
      card(null, table("Members", [...COLUMNS, ...(root ? [["Action", button]] : [])], members)),
      readLeases && card("Read leases", table("Read leases", READS, members)),
      card("Addresses", table("Addresses", ADDRESSES, members)),
      problems.map(({ problem }) => note("warn", problem)),
    ];
  },
});

const COLUMNS = [
  ["Member", (member) => h("b", member.name)],
  ["Datacenter", (member) => member.datacenter],
  ["Role", roleBadge],
  ["State", stateBadge],
  ["Lag", (member) => count(member.lag), "number"],
  ["To leader", (member) => millis(member.rtt), "number"],
  ["Writes/s", ({ load }) => rate(load?.writes), "number"],
  ["p99", ({ load }) => millis(load?.p99), "number"],
  ["CPU", ({ load }) => (load ? `${count(100 * load.cpu)} %` : "–"), "number"],
  ["Memory", ({ report }) => size(report?.activity.memory_bytes), "number"],
  ["Disk free", ({ report }) => size(report?.disk_free_bytes >= 0 ? report.disk_free_bytes : null), "number"],
  ["Up for", ({ report }) => duration(report?.activity.up_seconds), "number"],
];

const READS = [
  ["Member", (member) => h("b", member.name)],
  ["Lease", ({ report }) => (report ? (report.holds_read_lease ? "held" : "none") : "–")],
  ["Linearizable reads/s", (member) => rate(member.load && readsOf([member]).all), "number"],
  ["Local", (member) => percent(readsOf([member]).share), "number"],
];

const ADDRESSES = [
  ["Member", (member) => h("b", member.name)],
  ["Id", (member) => h("span.code", member.id)],
  ["Version", ({ report }) => report?.version ?? "–"],
  ["Peer URLs", (member) => h("span.code", member.peerUrls.join(", "))],
  ["Client URLs", (member) => h("span.code", member.clientUrls.join(", ") || "–")],
];
