// What `loom doctor` finds, and each member's backups and certificates.
import { h, card, badge, table, heading, note } from "./dom.js";
import { clock, moment, duration, plural } from "./format.js";
import { call } from "./api.js";
import { otherPages } from "./cluster.js";

const TONES = { critical: "bad", warning: "warn", note: "plain" };
const STATES = {
  "certificate-expiring": ["warn", "renew it"],
  "certificate-unusable": ["warn", "cannot be read"],
  "certificate-invalid": ["bad", "not valid"],
};

export const doctor = () => ({
  title: "Doctor",
  every: 5000,
  load: () => call("doctor"),
  head: () => heading("Doctor", "The members are examined every 30 seconds while this view is open."),
  body: ({ observer, time, examined, members, findings, backups, certificates }) =>
    observer
      ? note("warn", "An observer cannot examine the members. Open the page of a member.", otherPages())
      : [
          card(
            "Findings",
            table("Findings", FINDINGS, fold(findings), "The doctor found nothing."),
            h("p.foot", `${examined} of ${plural(members, "member")} examined at ${clock(time)}.`),
          ),
          card("Backups", table("Backups", BACKUPS, backups, NO_BACKUPS)),
          card("Certificates", table("Certificates", CERTIFICATES, certificates, NO_CERTIFICATES)),
        ],
});

/** Members that have the same trouble share a row, and its fix. */
const fold = (findings) =>
  [...Map.groupBy(findings, ({ severity, code }) => `${severity} ${code}`).values()].map((same) => ({
    ...same[0],
    seen: same.map(({ seen }) => seen),
  }));

const NO_BACKUPS = "No examined member has a place for backups. See --backup-url and --backup-dir, or run: loom backup save FILE";
const NO_CERTIFICATES = "No examined member has a certificate. See: loom certs init --help";

const FINDINGS = [
  ["Severity", ({ severity }) => badge(TONES[severity], severity)],
  [
    "Finding",
    ({ title, code, seen, fix }) => [
      h("div", h("b", title), " ", h("span.code.muted", code)),
      seen.map((text) => h("div", text)),
      h("div.muted", `What to do: ${fix}`),
    ],
    "prose.wide",
  ],
];

const BACKUPS = [
  ["Member", ({ member }) => h("b", member)],
  ["State", ({ problem, from }) => (problem ? badge("bad", "failing") : from ? badge("good", "archived") : "no base yet")],
  ["Reaches back to", ({ from }) => moment(from)],
  ["Behind", ({ behind }) => duration(behind), "number"],
  ["Writer", ({ writer }) => writer ?? "–"],
  ["Encrypted", ({ encrypted }) => (encrypted ? "yes" : "no")],
  ["Where", ({ place, problem }) => [h("span.code", place), problem && h("div", problem)], "prose"],
];

const CERTIFICATES = [
  ["Member", ({ member }) => h("b", member)],
  ["Use", ({ use }) => use],
  ["State", ({ finding }) => badge(...(finding ? (STATES[finding] ?? ["warn", finding]) : ["good", "valid"]))],
  ["Expires", ({ expires }) => moment(expires)],
  ["Left", ({ left }) => duration(left > 0 ? left : null), "number"],
  ["Subject", ({ subject }) => subject || "–"],
  ["File", ({ file }) => h("span.code", file || "–"), "prose"],
];
