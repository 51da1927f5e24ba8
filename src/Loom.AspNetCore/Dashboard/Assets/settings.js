// The settings of the cluster, and the way to change one.
import { h, card, table, heading, badge } from "./dom.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";
import { set } from "./actions.js";

const COLUMNS = [
  ["Setting", ({ name }) => h("b", name)],
  ["Value", ({ value }) => h("span.code", value || "–")],
  ["Counts on", ({ shared }) => (shared ? "all members" : badge("warn", "this member only"))],
  ["Allowed", ({ allowed }) => allowed, "prose"],
];
const ACTION = [
  "Action",
  (setting) => h("button", { onclick: () => set(setting), "aria-label": `Change ${setting.name}` }, "Change"),
];

export const settings = () => ({
  title: "Settings",
  every: 1000,
  load: () => call("settings"),
  head: () =>
    heading(
      "Settings",
      cluster.now.root
        ? "Each change shows its dry run first."
        : "Only a user with the role root can change the settings.",
    ),
  body: ({ rows }) => card(null, table("Settings", cluster.now.root ? [...COLUMNS, ACTION] : COLUMNS, rows)),
});
