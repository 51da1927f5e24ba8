// The datacenters on an ellipse, with the round trip on each link.
import { h } from "./dom.js";
import { millis } from "./format.js";
import { roundTrip } from "./cluster.js";

const [WIDTH, BOX, ROW, ROWS] = [460, 156, 21, 4];

// With more datacenters the links would hide each other. Only those of the leader are drawn then.
const ALL_LINKS_UP_TO = 4;

export function map({ datacenters, leader, self }) {
  const tall = 44 + ROW * Math.min(ROWS, Math.max(...datacenters.map(({ members }) => members.length), 1));
  const n = datacenters.length;
  const width = WIDTH * Math.max(1, n / 4);
  const height = n <= 2 ? tall + 120 : (2 * tall + 110) * Math.max(1, n / 3.2);
  const places = place(n, width - BOX - 8, height - tall - 8).map(([x, y], i) => ({
    ...datacenters[i],
    x: width / 2 + x,
    y: height / 2 + y,
  }));
  const hub = (leader ?? self)?.datacenter;
  const links = places
    .flatMap((one, i) => places.slice(i + 1).map((other) => [one, other]))
    .filter((ends) => n <= ALL_LINKS_UP_TO || ends.some(({ name }) => name === hub))
    .map(([one, other]) => ({ one, other, ...measure(one.members, other.members) }));
  const words = links.map(({ one, other, text }) => `${one.name} to ${other.name}: ${text}.`);
  return h(
    "svg.map",
    { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": ["Map of the datacenters.", ...words].join(" ") },
    links.map(link),
    places.map((datacenter) => box(datacenter, tall)),
  );
}

/** Points on a circle, stretched until they touch all sides of the room. */
function place(n, width, height) {
  const turn = n === 2 ? Math.PI : -Math.PI / 2;
  const angles = Array.from({ length: n }, (_, i) => turn + (2 * Math.PI * i) / n);
  const stretch = (values, room) => {
    const [least, most] = [Math.min(...values), Math.max(...values)];
    return values.map((value) => (most - least < 0.01 ? 0 : ((value - least) / (most - least) - 0.5) * room));
  };
  const [xs, ys] = [stretch(angles.map(Math.cos), width), stretch(angles.map(Math.sin), height)];
  return xs.map((x, i) => [x, ys[i]]);
}

/** Only a member at one of its ends knows whether a link works. */
function measure(one, other) {
  const rtt = roundTrip(one, other);
  if (rtt != null) return { text: millis(rtt), tone: "" };
  const isKnown = [...one, ...other].some(({ report }) => report);
  return isKnown ? { text: "no link", tone: ".bad" } : { text: "unknown", tone: ".plain" };
}

const cut = (text, most) => (text.length > most ? text.slice(0, most - 1) + "…" : text);

function link({ one, other, text, tone }, _, links) {
  // The two diagonals of four datacenters cross in the middle.
  const along = links.length === 6 && (Math.abs(one.x - other.x) < 1 || Math.abs(one.y - other.y) < 1) ? 0.36 : 0.5;
  const [x, y] = [one.x + (other.x - one.x) * along, one.y + (other.y - one.y) * along];
  return h(
    `g.link${tone}`,
    h("line", { x1: one.x, y1: one.y, x2: other.x, y2: other.y }),
    h("rect", { x: x - 34, y: y - 12, width: 68, height: 24, rx: 12 }),
    h("text", { x, y: y + 4.5, "text-anchor": "middle" }, text),
  );
}

function box({ name, members, tone, x, y }, tall) {
  const shown = members.length > ROWS ? members.toSorted((a, b) => b.leads - a.leads).slice(0, ROWS - 1) : members;
  const line = (i) => 50 + ROW * i;
  return h(
    `g.place.${tone}`,
    { transform: `translate(${x - BOX / 2} ${y - tall / 2})` },
    h("rect", { width: BOX, height: tall, rx: 12 }),
    h("text.name", { x: 14, y: 26 }, cut(name, 14)),
    shown.map((member, i) =>
      h(
        `g.${member.tone}`,
        h(member.role === "voter" ? "circle.votes" : "circle", { cx: 19, cy: line(i) - 5, r: 4.5 }),
        h("text", { x: 31, y: line(i) }, cut(member.name, 8)),
        h(
          member.leads ? "text.role.leads" : "text.role",
          { x: BOX - 12, y: line(i), "text-anchor": "end" },
          member.tone !== "good" ? cut(member.state, 8) : member.leads ? "leader" : member.role,
        ),
      ),
    ),
    shown.length < members.length &&
      h("text.role", { x: 14, y: line(ROWS - 1) }, `and ${members.length - shown.length} more`),
  );
}
