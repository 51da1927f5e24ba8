// Turns the frames of the stream into what the views show. Members send counts that only grow; rates are differences.
import { h } from "./dom.js";

const KEPT_MILLISECONDS = 300_000;

// The badge of a member that has one of these findings of the doctor.
const STATES = {
  "member-down": ["down", "bad"],
  "member-unknown": ["unknown", "plain"],
  "member-cut-off": ["cut off", "warn"],
  "member-lags": ["behind", "warn"],
  "not-examined": ["silent", "warn"],
};

/** now: the newest picture, or null. past: one point a second for the charts. */
export const cluster = { now: null, past: [] };

export function take(frame) {
  const before = new Map(cluster.now?.members.map((member) => [member.id, member]));
  const members = frame.members.toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const leader = members.find((member) => member.id === frame.leader);

  // A worker is named after its member, unless the application has named it.
  const workerOf = ({ name, datacenter }) => `${name}@${datacenter}`;
  const knowsJobs = frame.workers && Object.keys(frame.workers).every((name) => members.map(workerOf).includes(name));
  for (const member of members) {
    member.name ||= member.id;
    member.datacenter ||= "unknown";
    member.leads = member === leader;
    [member.state, member.tone] = stateOf(member, frame);
    member.load = loadOf(member.report?.activity, before.get(member.id));
    member.rtt = leader && !member.leads ? roundTrip([leader], [member]) : null;
    member.lag = lagOf(member, leader);
    member.jobs = knowsJobs ? (frame.workers[workerOf(member)] ?? 0) : null;
  }
  const datacenters = [...Map.groupBy(members, (member) => member.datacenter)]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, inside]) => ({ name, members: inside, tone: toneOf(inside), load: sum(inside) }));
  const self = frame.observer ? { name: "an observer" } : members.find((member) => member.id === frame.self);
  const time = Date.now();
  cluster.now = { ...frame, time, self, leader, members, datacenters, load: sum(members) };
  cluster.now.verdict = verdictOf(cluster.now);
  cluster.past = cluster.past.filter((point) => point.time > time - KEPT_MILLISECONDS);
  cluster.past.push({ time, loads: new Map(datacenters.map(({ name, load }) => [name, load && brief(load)])) });
}

export function forget() {
  Object.assign(cluster, { now: null, past: [] });
}

/** The shortest round trip that a member of one group has measured to one of the other. Null: no connection. */
export function roundTrip(one, other) {
  const from = (a, b) => a.flatMap((x) => b.map((y) => peerOf(x, y)?.rtt_milliseconds));
  const known = [...from(one, other), ...from(other, one)].filter((rtt) => rtt != null);
  return known.length ? Math.min(...known) : null;
}

/** What one member reports of another. Undefined: it does not hear the other. */
const peerOf = (member, other) => member.report?.members.find(({ id }) => id === other.id);

/** The linearizable reads of these members in a second, and the share that needed no packet. NaN: there were none. */
export function readsOf(members) {
  const total = (name) => members.reduce((all, { load }) => all + (load?.[name] || 0), 0);
  const [local, all] = [total("localReads"), total("localReads") + total("leaderReads")];
  return { all, share: local / all };
}

/** The findings come with the most severe first. */
function stateOf({ name, report }, { findings, observer }) {
  if (observer) return ["not asked", "plain"];
  const own = findings.filter(({ members }) => members.includes(name));
  const worst = own.find(({ code, severity }) => STATES[code] || severity === "critical");
  if (!worst) return ["up", "good"];
  if (worst.code === "member-lags" && report?.copy?.estimated_bytes > 0) {
    const share = Math.min(1, report.copy.bytes / report.copy.estimated_bytes);
    return [`copying ${Math.round(100 * share)} %`, "warn"];
  }
  return STATES[worst.code] ?? ["in trouble", "bad"];
}

function toneOf(members) {
  return members.every((member) => member.tone === members[0].tone) ? members[0].tone : "warn";
}

/** Entries that the leader has committed and the member lacks, or that the member has still to apply. */
function lagOf(member, leader) {
  if (!leader) return null;

  // Each difference is of one report. The reports of two members are a round trip apart. A leader that has just
  // stepped down reports no index.
  const [seen, own] = [peerOf(leader, member), member.report];
  const lags = [
    seen && leader.report.role === "leader" ? leader.report.commit_index - seen.match_index : null,
    own ? own.commit_index - own.applied_index : null,
  ].filter((lag) => lag != null);
  return lags.length ? Math.max(0, ...lags) : null;
}

function loadOf(now, before) {
  const old = before?.report?.activity;
  if (!now || !old) return null;
  const seconds = now.up_seconds - old.up_seconds;
  if (seconds === 0) return before.load; // The member's next response is late.
  const counted = new Map(old.writes);
  const buckets = now.writes.map(([micros, all]) => [micros / 1000, (all - (counted.get(micros) ?? 0)) / seconds]);
  if (seconds < 0 || buckets.some(([, writes]) => writes < 0)) return null; // It has restarted.
  return {
    ...figures(buckets),
    failed: (now.failed_writes - old.failed_writes) / seconds,
    cpu: (now.cpu_seconds - old.cpu_seconds) / seconds,
    localReads: (now.local_reads - old.local_reads) / seconds,
    leaderReads: (now.leader_reads - old.leader_reads) / seconds,
  };
}

function sum(members) {
  const loads = members.map((member) => member.load).filter(Boolean);
  const failed = loads.reduce((all, load) => all + load.failed, 0);
  return loads.length ? { ...figures(loads.flatMap((load) => load.buckets)), failed } : null;
}

/** Buckets are [milliseconds, writes a second]. */
function figures(all) {
  const buckets = all.filter(([, writes]) => writes > 0).sort(([a], [b]) => a - b);
  const writes = buckets.reduce((total, [, some]) => total + some, 0);
  const quantile = (share) => {
    let seen = 0;
    return buckets.find(([, some]) => (seen += some) >= share * writes)?.[0];
  };
  return { buckets, writes, median: quantile(0.5), p99: quantile(0.99) };
}

const brief = ({ writes, p99 }) => ({ writes, p99 });

function verdictOf({ severity, headline, canLoseVoters, placement, problem }) {
  const tone = { note: canLoseVoters > 0 ? "good" : "plain", warning: "warn", critical: "bad" }[severity];
  return { tone, headline, details: problem ?? (severity === "note" ? "" : placement) };
}

/** The pages of the other members. A page with TLS offers none without it, because the user would log in there. */
export function otherPages() {
  const { self, members = [] } = cluster.now ?? {};
  const allowed = location.protocol === "https:" ? /^https:\/\// : /^https?:\/\//;
  return members.flatMap(({ id, name, clientUrls }) => {
    const url = clientUrls.find((url) => allowed.test(url));
    return id !== self?.id && url ? [" ", h("a", { href: `${url.replace(/\/$/, "")}/loom` }, name)] : [];
  });
}
