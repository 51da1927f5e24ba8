// The picture of a graph: each step stands right of the steps that it waits for. The table beside it says the same.
import { h } from "./dom.js";
import { plural } from "./format.js";

const [WIDTH, HEIGHT, GAP_X, GAP_Y, LETTERS] = [168, 46, 48, 14, 19];

/** steps: [{label, state, tone, href, after: indexes}]. */
export function picture(steps) {
  const columns = columnsOf(steps);
  const heights = [];
  const rows = columns.map((column) => (heights[column] = (heights[column] ?? 0) + 1) - 1);
  const tallest = Math.max(...rows) + 1;
  const places = columns.map((column, i) => ({
    x: 2 + column * (WIDTH + GAP_X),
    y: 2 + (rows[i] + (tallest - heights[column]) / 2) * (HEIGHT + GAP_Y),
  }));
  const size = { width: heights.length * (WIDTH + GAP_X) - GAP_X + 4, height: tallest * (HEIGHT + GAP_Y) - GAP_Y + 4 };
  const edges = steps.flatMap(({ after }, i) => after.map((before) => edge(places[before], places[i])));
  const label = `${plural(steps.length, "step")} in ${plural(heights.length, "stage")}. The table of steps says the same.`;
  return h(
    "div.scroll.graph",
    { role: "group", "aria-label": "Picture of the graph", tabindex: 0 },
    h(
      "svg",
      { role: "img", "aria-label": label, ...size },
      h("path", { d: edges.join(" ") }),
      steps.map((step, i) => box(step, places[i])),
    ),
  );
}

/** A column is known before the steps before it are visited, so records that form a cycle cannot hang the page. */
function columnsOf(steps) {
  const known = new Map();
  const columnOf = (i) => {
    if (!known.has(i)) {
      known.set(i, 0);
      known.set(i, Math.max(-1, ...steps[i].after.map(columnOf)) + 1);
    }
    return known.get(i);
  };
  const columns = steps.map((_, i) => columnOf(i));

  // The step for failures waits for no step by name, and runs last.
  const last = Math.max(...columns) + 1;
  return columns.map((column, i) => (steps[i].label === "on-failure" && steps.length > 1 ? last : column));
}

function edge(from, to) {
  const [x1, y1, x2, y2] = [from.x + WIDTH, from.y + HEIGHT / 2, to.x, to.y + HEIGHT / 2];
  return `M${x1} ${y1}C${x1 + GAP_X / 2} ${y1} ${x2 - GAP_X / 2} ${y2} ${x2} ${y2}m-6 -4l6 4l-6 4`;
}

function box({ label, state, tone, href }, { x, y }) {
  const letters = [...label];
  return h(
    `g.${tone}`,
    { transform: `translate(${x} ${y})`, onclick: () => (location.hash = href) },
    h("rect", { width: WIDTH, height: HEIGHT, rx: 8 }),
    h("text.code", { x: 10, y: 19 }, letters.length > LETTERS ? `…${letters.slice(1 - LETTERS).join("")}` : label),
    h("text.state", { x: 10, y: 37 }, state),
  );
}
