// Numbers and times as people read them. What is unknown is a dash.

const known = (format) => (value) => (value == null || Number.isNaN(value) ? "–" : format(value));
const short = (value) => (value < 10 ? String(+value.toFixed(1)) : count(value));

export const count = known((value) => Math.round(value).toLocaleString("en"));
export const rate = known(short);
export const percent = known((share) => `${Math.floor(100 * share)} %`); // Rounded down, so that 100 % means all.
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
export const millis = known((ms) => (ms < 0.1 ? "<0.1 ms" : ms < 1000 ? `${short(ms)} ms` : `${short(ms / 1000)} s`));
export const clock = known((time) => new Date(time).toLocaleTimeString("en-GB"));
export const moment = known((time) => new Date(time).toLocaleString("sv"));

export const size = known((bytes) => {
  const step = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${short(bytes / 1024 ** step)} ${["B", "KiB", "MiB", "GiB", "TiB"][step]}`;
});

export const duration = known((seconds) => {
  const [unit, name] = [
    [86400, "d"],
    [3600, "h"],
    [60, "min"],
  ].find(([unit]) => seconds >= 2 * unit) ?? [1, "s"];
  return `${count(Math.floor(seconds / unit))} ${name}`;
});

export const span = known((ms) => (ms < 120_000 ? (ms ? millis(ms) : "<1 ms") : duration(ms / 1000)));
