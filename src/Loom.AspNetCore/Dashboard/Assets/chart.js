// One line for each datacenter, over the time for which this page is open. The legend has the figures as text.
import { h } from "./dom.js";
import { duration } from "./format.js";
import { cluster } from "./cluster.js";

const [COLOURS, SHORTEST, GAP] = [6, 30_000, 5000];

/** figure: the field of a load to draw. format: its text on the axis. legend: a datacenter's load now, as text. */
export function chart(title, figure, format, legend) {
  const { past, now } = cluster;
  const span = Math.max(SHORTEST, now.time - past[0].time);
  const valueOf = (point, name) => point.loads.get(name)?.[figure];
  const most = roundUp(
    Math.max(1, ...past.flatMap((point) => [...point.loads.values()].map((load) => load?.[figure] ?? 0))),
  );
  const path = (name) =>
    past
      .map((point, i) => {
        if (valueOf(point, name) == null) return "";
        const goesOn = i > 0 && valueOf(past[i - 1], name) != null && point.time - past[i - 1].time < GAP;
        const x = 100 - (100 * (now.time - point.time)) / span;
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
      h("div.times", h("span", `${duration(span / 1000)} ago`), h("span", "now")),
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
