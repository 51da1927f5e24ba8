// The frame of the page: the stream, the choice of the view, and what happens when the member or the login is gone.
//
// A view is a function of the address's parameters. It returns {title, head, load, every, body}: head is drawn from
// the stream, and body from what load fetched, again after `every` milliseconds.
import { h, patch, note } from "./dom.js";
import { clock } from "./format.js";
import { call, listen, session } from "./api.js";
import { cluster, take, forget, otherPages } from "./cluster.js";
import { login } from "./login.js";

const FILES = new Map([
  ["overview", "overview"],
  ["members", "members"],
  ["doctor", "doctor"],
  ["settings", "settings"],
  ["keys", "keys"],
  ["key", "key"],
  ["maps", "maps"],
  ["map", "maps"],
  ["jobs", "jobs"],
  ["job", "job"],
  ["locks", "lists"],
  ["leases", "lists"],
  ["watches", "lists"],
  ["events", "events"],
]);
const RETRY = 1500;
const element = (id) => document.getElementById(id);

let shown = null; // {view, data, error, timer, loading, again}
let stream = null;
let paused = false;
let loggingIn = false;

function draw() {
  if (!shown || !cluster.now || loggingIn) return;
  const { view, data, error } = shown;
  const body = error
    ? [
        note("bad", error.status === 403 ? "Your roles do not allow you to see this." : error.message),
        view.help?.(error),
      ]
    : data !== undefined && view.body?.(data);
  patch(element("view"), [view.head(), body]);
  const { tone, headline } = cluster.now.verdict;
  document.title = `${tone === "bad" || tone === "warn" ? "⚠ " : ""}${view.title} · Loom`;
  patch(element("said"), headline);
  const mayBeOld = cluster.now.noQuorum && view.title !== "Overview";
  patch(
    element("old"),
    mayBeOld && note("warn", "This member has no quorum. It shows its own data, which may be old."),
  );
}

/** One load at a time for a view. A refusal replaces the data, so a revoked role takes it off the screen. */
async function load(one = shown) {
  if (!one?.view.load || one !== shown || !cluster.now) return;
  one.again = one.loading;
  if (one.loading) return;
  clearTimeout(one.timer);
  if (one.data === undefined || !(paused || document.hidden)) {
    one.loading = true;
    try {
      [one.data, one.error] = [await one.view.load(), null];
    } catch (error) {
      if (error.status === 401 && one === shown) return logIn();
      if (error.status !== 0 || one.data === undefined) [one.data, one.error] = [undefined, error];
    } finally {
      one.loading = false;
    }
    draw();
  }
  one.timer = setTimeout(() => load(one), one.again ? 0 : one.view.every);
}

async function open(moveFocus) {
  const address = location.hash;
  const [path, query] = address.slice(2).split("?");
  const name = FILES.has(path) ? path : "overview";
  const module = await import(`./${FILES.get(name)}.js`).catch(() => null);
  if (address !== location.hash || loggingIn) return;
  const missing = () => ({
    title: "Loom",
    head: () => note("bad", "This view could not be fetched. Reload the page."),
  });
  shown = { view: (module?.[name] ?? missing)(Object.fromEntries(new URLSearchParams(query)), draw) };
  const section = { overview: "", key: "keys", map: "maps", job: "jobs" }[name] ?? name;
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.hash === `#/${section}` ? "page" : null;
  }
  element("view").replaceChildren();
  draw();
  load();
  if (moveFocus) element("view").focus({ preventScroll: true });
}

function onFrame(frame) {
  const news = (now) => now && [now.root, now.term, now.placement, ...now.members.map(({ state }) => state)].join();
  const before = news(cluster.now);
  take(frame);
  showGone(null);
  if (paused) return;
  patch(element("source"), cluster.now.self && `seen from ${cluster.now.self.name}`);
  draw();
  if (news(cluster.now) !== before) load();
}

function showGone(why) {
  const { self, observer, time } = cluster.now ?? {};
  const others = otherPages();
  document.body.classList.toggle("stale", why != null);
  patch(
    element("gone"),
    why != null &&
      note(
        "bad",
        h("b", `${observer ? "The observer" : (self?.name ?? "The member")}, which serves this page, does not respond. `),
        `${why} ${time ? `You see the state of ${clock(time)}.` : ""} The page keeps trying.`,
        others.length > 0 && [" Or open another member:", others],
      ),
  );
}

async function connect() {
  const own = (stream = new AbortController());
  for (let ended = 0; stream === own; ended++) {
    const attempt = new AbortController();
    own.signal.onabort = () => attempt.abort();
    const error = await listen((frame) => {
      ended = 0;
      onFrame(frame);
    }, attempt).catch((error) => error);
    if (stream !== own) return;
    if (error?.status === 401) return logIn();

    // A stream also ends with its token. Only the next try tells which it was.
    if (ended > 0) {
      showGone(error?.status ? error.message : "");
      await new Promise((go) => setTimeout(go, RETRY));
    }
  }
}

function disconnect() {
  stream?.abort();
  stream = null;
}

async function logIn() {
  if (loggingIn) return;
  const hadSession = session.user != null;
  [loggingIn, shown] = [true, null];
  disconnect();
  session.end();
  forget();
  showGone(null);
  document.querySelector("dialog")?.remove();
  for (const id of ["view", "source", "said", "old"]) element(id).replaceChildren();
  element("logout").hidden = true;
  await login(element("view"), hadSession);
  loggingIn = false;
  start(true);
}

function start(moveFocus) {
  element("logout").hidden = session.user == null;
  connect();
  open(moveFocus);
}

function setTheme(theme) {
  if (theme) document.documentElement.dataset.theme = theme;
  const isDark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  element("theme").textContent = isDark ? "Light" : "Dark";
  element("theme").onclick = () => {
    localStorage.setItem("loom.theme", isDark ? "light" : "dark");
    setTheme(isDark ? "light" : "dark");
  };
}

element("skip").onclick = () => element("view").focus();
element("logout").onclick = () => {
  session.end();
  location.reload();
};
element("pause").onclick = ({ target }) => {
  paused = !paused;
  target.textContent = paused ? "Go on" : "Pause";
  patch(element("source"), paused && `paused at ${clock(Date.now())}`);
};
addEventListener("hashchange", () => open(true));
document.addEventListener("visibilitychange", () => !document.hidden && !stream && !loggingIn && connect());

// A hidden tab gives up its stream: a browser has six connections for a host. It still uses its token, so that
// the token does not expire.
setInterval(() => {
  if (!document.hidden || loggingIn) return;
  disconnect();
  if (session.user != null) call("ping").catch(() => {});
}, 60_000);

setTheme(localStorage.getItem("loom.theme"));
start(false);
