"""Changes of the members while the cluster runs: a host joins with an empty disk, a member leaves for good, members come
back under other addresses, or upgraded.

A change is asked for at members that may be cut off or dead, so it is asked for again until one answers. The list of
members is changed in place: who is in it must be healthy at the end, and hold what the others hold."""
import threading
import time
from concurrent.futures import ThreadPoolExecutor

LEAST = 3


class Members:
    def __init__(self, lab, run, names, port):
        self.lab, self.run, self.names, self.port = lab, run, names, port
        self.moved, self.returned, self.raised = 0, False, False

    def endpoint(self, host):
        return f"{self.lab.s['hosts'][host]['mip']}:{self.port}"

    def ask(self, *words, group="member", limit=30):
        """`loom GROUP WORDS` at one member after the other, until one has done it."""
        end, answer = time.time() + limit, None
        while time.time() < end:
            for host in [h for h in self.names if self.lab.alive(h)]:
                answer = self.run(["loom", group, *words, "--endpoints", self.endpoint(host), "--timeout", "5s"], 8)
                if answer is not None and answer.returncode == 0: return
                # Done before, and only the answer was lost.
                if answer is not None and words[0] == "remove" and "there is no member" in answer.stdout: return
                if answer is not None and words[0] == "add" and "already" in answer.stdout: return
            time.sleep(0.3)
        raise RuntimeError(f"no member does {words}: {answer.stdout if answer else 'no answer'}")

    def grow(self, rng):
        """A free host becomes a voter. Returns its name, or None where there is no free host."""
        free = [h for h in self.lab.s["hosts"] if h not in self.names and h != "cl"]
        if not free: return None
        new = rng.choice(free); at = self.lab.s["hosts"][new]; url = f"http://{at['ip']}:2380"
        self.ask("add", new, "--datacenter", at["site"], "--peer-urls", url, "--accept-risk", "the laboratory grows one by one")
        others = [f"{h}@{self.lab.s['hosts'][h]['site']}=http://{self.lab.s['hosts'][h]['ip']}:2380" for h in self.names]
        self.lab.disk(new, self.lab.target.get("disk_mb", 256)); self.lab.lists.pop(new, None)
        self.joining = ["--initial-cluster-state", "existing", "--initial-cluster", ",".join([f"{new}@{at['site']}={url}", *others])]
        self.lab.start(new, self.joining); self.names.append(new)
        return new

    def lists(self, tool, host, name):
        """Whether TOOL's list of members at HOST shows NAME, or None if it gives no list."""
        # Many of these run at once, and must leave processor time for the members and the removal.
        answer = self.run(["nice", tool, "member", "list", "--endpoints", self.endpoint(host), "--command-timeout", "2s"], 8)
        if answer is None or answer.returncode != 0: return None
        return (f"\t{name}\t" if tool == "loom" else f", {name}, ") in answer.stdout

    def shrink(self, rng):
        """A member leaves, and its disk is given up. Returns its name, or None where too few would be left.

        As a hasty operator would, it kills the member as soon as any tool at any member no longer lists it, even
        while the command still runs."""
        if len(self.names) <= LEAST: return None
        gone = rng.choice(self.names); unlisted, over = threading.Event(), threading.Event()

        def watch(tool, host):
            while not over.is_set():
                if self.lists(tool, host, gone) is False: unlisted.set(); return
                over.wait(0.02)

        views = [(tool, host) for host in self.names if self.lab.alive(host) for tool in ("loom", "etcdctl")]
        with ThreadPoolExecutor(len(views) + 1) as pool:
            # A member that is behind may not have learned of it yet. Its list says nothing about the removal.
            listed = list(pool.map(lambda view: self.lists(*view, gone), views))
            watchers = [pool.submit(watch, *view) for view, shows in zip(views, listed) if shows]
            removal = pool.submit(self.ask, "remove", gone, "--accept-risk", "the laboratory shrinks one by one")
            try:
                while not unlisted.wait(0.005) and not removal.done(): pass
                if not unlisted.is_set(): removal.result()
                when = "after the command" if removal.done() else "while the command ran"
                self.lab.kill(gone); self.names.remove(gone)
            finally: over.set()
        for task in (removal, *watchers): task.result()
        print(f"{gone} was killed {when}; {len(watchers)} lists were watched", flush=True)
        return gone

    def move(self, rng):
        """Stops one member, several or all, and gives their hosts new addresses or each other's. Returns {host: address}."""
        some = rng.sample(self.names, rng.choice([1, 2, len(self.names)]))
        if rng.random() < 0.5: self.lab.kill(*some)
        for h in some: self.lab.stop(h)
        old = [self.lab.s["hosts"][h]["ip"] for h in some]
        new = [f"10.77.100.{self.moved + i + 1}" for i in range(len(some))]; self.moved += len(some)
        given = dict(zip(some, old[1:] + old[:1] if len(some) > 1 and rng.random() < 0.4 else new))
        self.lab.readdress(given)
        return given

    def misplaced(self, limit):
        """What is wrong in the members' lists of members after LIMIT seconds, or None: each shows all at their addresses."""
        right = sorted(f"{h} http://{self.lab.s['hosts'][h]['ip']}:2380" for h in self.names); end = time.time() + limit
        for host in self.names:
            while True:
                answer = self.run(["etcdctl", "--endpoints", self.endpoint(host), "member", "list"], 8)
                rows = [row.split(", ") for row in (answer.stdout if answer else "").splitlines()]
                shown = sorted(f"{row[2]} {row[3]}" for row in rows if len(row) > 3 and row[2] in self.names)
                if shown == right: break
                if time.time() > end: return {"at": host, "shown": shown, "right": right}
                time.sleep(0.3)
        return None

    def upgrade(self, rng):
        """Stops a member, so that it comes back with the next level. When all have it, one goes back once, and at last the
        level is raised. Returns {host: level}, which is empty for the raise."""
        old = [h for h in self.names if h not in self.lab.upgraded]
        if self.raised: raise RuntimeError("the upgrade is finished")
        if not old and self.returned: self.raise_level(); return {}
        host = rng.choice(old or self.names); self.lab.stop(host)
        if old: self.lab.upgraded.add(host)
        else: self.lab.upgraded.remove(host); self.returned = True
        return {host: "next" if old else "first"}

    def raise_level(self):
        self.ask("set", "feature-level", "4", group="config"); self.raised = True

    def finish_upgrade(self):
        """Upgrades the members that are left, and raises the level."""
        for host in [h for h in self.names if h not in self.lab.upgraded]:
            self.lab.stop(host); self.lab.upgraded.add(host); self.lab.start(host)
        self.raise_level()
