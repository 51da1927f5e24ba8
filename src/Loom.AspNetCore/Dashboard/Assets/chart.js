// One line for each datacenter. The members keep the past; the stream adds each second. The legend has the figures as text.
import { h, route } from "./dom.js";
import { duration } from "./format.js";
import { cluster } from "./cluster.js";
import { call } from "./api.js";

const [COLOURS, SHORTEST, GAP] = [6, 30_000, 5000];
const SPANS = new Map([
  ["5m", [300, "5 min"]],
  ["1h", [3600, "1 hour"]],
  ["6h", [6 * 3600, "6 hours"]],
  ["24h", [24 * 3600, "24 hours"]],
]);
const LIVE = "5m";
const ago = (milliseconds) => duration(milliseconds / 1000);

/** The charts of one span. load fetches their past. */
export function charts(asked) {
  const chosen = SPANS.has(asked) ? asked : LIVE;
  const [seconds] = SPANS.get(chosen);
  let kept = { points: [], step: 0, missing: [] };
  const link = ([name, [, label]]) =>
    h("a", { href: route("", { span: name !== LIVE && name }), "aria-current": name === chosen && "true" }, label);
  return {
    load: async () => (kept = pointsOf(await call("charts", { seconds }))),
    choices: () =>
      h(
        "div.spans",
        h("div.choices", { role: "group", "aria-label": "Span of the charts" }, [...SPANS].map(link)),
        kept.missing.length > 0 && h("span.muted", `The charts lack earlier data from ${kept.missing.join(", ")}.`),
      ),
    draw: (...what) => {
      const { now } = cluster;
      const live = chosen === LIVE ? cluster.past.filter(({ loads }) => [...loads.values()].some(Boolean)) : [];

      // The stream's points are finer. The members' points fill the time without it, as when this tab was hidden.
      const isLive = ({ time }) => live.some((point) => Math.abs(point.time - time) < 1000);
      const past = [...kept.points.filter((point) => !isLive(point)), ...live]
        .filter(({ time }) => time >= now.time - 1000 * seconds)
        .sort((a, b) => a.time - b.time);
      const span = chosen === LIVE ? Math.max(SHORTEST, now.time - (past[0] ?? now).time) : 1000 * seconds;
      return chart(past, span, Math.max(GAP, 2 * kept.step), ...what);
    },
  };
}

function pointsOf({ age, step, missing, datacenters }) {
  const newest = Date.now() - age;
  const length = Math.max(0, ...datacenters.map(({ writes }) => writes.length));
  const loads = (i) =>
    new Map(datacenters.map(({ name, writes, p99 }) => [name || "unknown", { writes: writes[i], p99: p99[i] }]));
  return { step, missing, points: Array.from({ length }, (_, i) => ({ time: newest - i * step, loads: loads(i) })) };
}

/** figure: the field of a load to draw. format: its text on the axis. legend: a datacenter's load now, as text. */
function chart(past, span, gap, title, figure, format, legend) {
  const { now } = cluster;
  const valueOf = (point, name) => point.loads.get(name)?.[figure];
  const most = roundUp(
    Math.max(1, ...past.flatMap((point) => [...point.loads.values()].map((load) => load?.[figure] ?? 0))),
  );
  const path = (name) =>
    past
      .map((point, i) => {
        if (valueOf(point, name) == null) return "";
        const goesOn = i > 0 && valueOf(past[i - 1], name) != null && point.time - past[i - 1].time < gap;
        const x = 100 - (100 * Math.max(0, now.time - point.time)) / span;
        const y = 100 - (100 * valueOf(point, name)) / most;
        return `${goesOn ? "L" : "M"}${x.toFixed(2)} ${y.toFixed(2)}h0`;
      })
      .join("");
  return h(
    "section.card.chart",
    h("h2", title),
    h(
      "div.plot",
      { "aria-hidden": "true" },
      h(
        "div.scale",
        [most, most / 2, 0].map((value) => h("span", value ? format(value) : "0")),
      ),
      h(
        "svg",
        { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        h("path.grid", { d: "M0 0H100M0 50H100M0 100H100" }),
        now.datacenters.map(({ name }, i) => h(`path.line.c${i % COLOURS}`, { d: path(name) })),
      ),
      h("div.times", h("span", `${ago(span)} ago`), h("span", `${ago(span / 2)} ago`), h("span", "now")),
    ),
    h(
      "ul.legend",
      now.datacenters.map(({ name, load }, i) =>
        h(
          "li",
          h("svg", { viewBox: "0 0 22 4", "aria-hidden": "true" }, h(`path.line.c${i % COLOURS}`, { d: "M1 2H21" })),
          `${name} `,
          h("b", legend(load)),
        ),
      ),
    ),
  );
}

function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 4, 6, 10].find((step) => step * power >= value);
}
