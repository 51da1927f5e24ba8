// The difference between two lists of lines, by their longest common subsequence.

// The table takes two bytes a cell. Beyond this, all lines between the common beginning and end count as changed.
const MOST_CELLS = 4_000_000;

/** Returns [sign, line] for every line. The sign is " ", "-" or "+". */
export function diff(before, after) {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head++;
  while (tail < shorter - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  return [
    ...signed(" ", before.slice(0, head)),
    ...middle(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    ...signed(" ", before.slice(before.length - tail)),
  ];
}

const signed = (sign, lines) => lines.map((line) => [sign, line]);

function middle(a, b) {
  const width = b.length + 1;
  const lines = [];
  let [i, j] = [0, 0];
  if ((a.length + 1) * width <= MOST_CELLS) {
    const common = new Uint16Array((a.length + 1) * width);
    const at = (x, y) => common[x * width + y];
    for (let x = a.length - 1; x >= 0; x--) {
      for (let y = b.length - 1; y >= 0; y--) {
        common[x * width + y] = a[x] === b[y] ? at(x + 1, y + 1) + 1 : Math.max(at(x + 1, y), at(x, y + 1));
      }
    }
    while (i < a.length && j < b.length) {
      if (a[i] === b[j]) {
        lines.push([" ", a[i++]]);
        j++;
      } else if (at(i + 1, j) >= at(i, j + 1)) lines.push(["-", a[i++]]);
      else lines.push(["+", b[j++]]);
    }
  }
  return [...lines, ...signed("-", a.slice(i)), ...signed("+", b.slice(j))];
}
