"""The alert rules and the dashboard: promtool reads them, and a real Prometheus runs them on a real cluster."""
import json
import re
import time
import urllib.parse
import urllib.request
import uuid

from support import PACKAGING, Case, end, eventually, free_ports, node, require, run

MONITORING = PACKAGING / "monitoring"
DASHBOARD = json.loads((MONITORING / "dashboard.json").read_text())
VARIABLES = {"$job": "loom", "$instance": ".*", "$__rate_interval": "5m"}
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def filled(query):
    return re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], query)


def metrics_in(query):
    """The words that are neither functions, labels nor keywords."""
    bare = re.sub(r"\{.*?\}|\[.*?\]|\b(by|on|group_left) \(.*?\)|\w+\(", " ", query)
    return set(re.findall(r"\b[a-z]\w*", bare)) - {"and", "or", "offset", "sum", "min", "max", "count"}


class Monitoring(Case):
    def setUp(self):
        require("promtool", "prometheus")

    def test_promtool_accepts_the_rules(self):
        run("promtool", "check", "rules", "--lint-fatal", MONITORING / "alerts.yml")

    def test_each_alert_fires_and_stays_quiet(self):
        run("promtool", "test", "rules", MONITORING / "alerts.test.yml")
        alerts = set(re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text()))
        tests = (MONITORING / "alerts.test.yml").read_text()
        self.assertEqual(set(re.findall(r"alertname: (\w+), eval_time: \w+, exp_alerts: \[\]", tests)), alerts)
        self.assertEqual(set(re.findall(r"alertname: (\w+)\n.*\n +exp_alerts:\n +- exp_labels", tests)), alerts)
        page = (PACKAGING.parent / "docs/operate/prometheus.md").read_text()
        self.assertEqual(set(re.findall(r"^\| `(Loom\w+)`", page, re.M)), alerts)

    def ask(self, path, **parameters):
        with DIRECT.open(f"http://{self.prometheus}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=60) as answer:
            return json.load(answer)["data"]

    def wait_for_alerts(self, *expected):
        """Of those that do not depend on the speed and the size of this machine. Pending ones count."""
        ours = {"LoomClusterDown", "LoomMemberDown", "LoomClusterHasNoLeader", "LoomMemberHasNoLeader", "LoomPeerUnreachable", "LoomAlarm"}

        def active():
            return {alert["labels"]["alertname"] for alert in self.ask("alerts")["alerts"]} & ours

        eventually(lambda: self.assertEqual(active(), set(expected)) or True)

    def start_cluster(self):
        """Three voters, two standbys, and a Prometheus that scrapes them."""
        places = ["east", "west", "south", "east/standby", "west/standby"]
        *ports, own = (f"127.0.0.1:{port}" for port in free_ports(3 * len(places) + 1))
        clients, peers, secure = ports[::3], ports[1::3], ports[2::3]
        cluster = ",".join(f"m{n}@{place}=https://{peers[n]}" for n, place in enumerate(places))
        common = [node(), "serve", "--initial-cluster", cluster, "--quota-backend-bytes", "100000", "--autopilot-failover-delay", "0s"]
        common += ["--backup-dir", self.folder / "backups", "--peer-auto-tls", "--auto-tls"]
        members = [
            self.start(*common, "--name", f"m{n}", "--data-dir", self.folder / f"m{n}", "--listen-client-urls", f"http://{client},https://{secure[n]}")
            for n, client in enumerate(clients)
        ]
        config = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "1s"},
            "rule_files": [str(MONITORING / "alerts.yml")],
            "scrape_configs": [{"job_name": "loom", "static_configs": [{"targets": clients}]}],
        }
        (self.folder / "prometheus.yml").write_text(json.dumps(config))
        self.prometheus = own
        self.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={own}", cwd=self.folder)
        for member in members:
            self.wait_for(member, "loom: ready")
        return members, [node(), "--endpoints", clients[0]]

    def test_each_query_finds_its_metrics_in_a_real_cluster(self):
        members, loom = self.start_cluster()
        queries = {filled(target["expr"]) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])}
        eventually(lambda: len(self.ask("query", query="up == 1")["result"]) == len(members))
        rules = self.ask("rules")["groups"][0]["rules"]
        names = {name for query in [*queries, *(rule["query"] for rule in rules)] for name in metrics_in(query)}
        self.assertLess({"up", "loom_store_alarms", "loom_log_flush_duration_seconds_bucket"}, names)

        def wait_for_answers(to):
            eventually(lambda: self.assertEqual([q for q in to if not self.ask("query", query=q)["result"]], []) or True)

        eventually(lambda: run(*loom, "put", "greeting", "hello"))
        eventually(lambda: run(*loom, "jobs", "pause", "mail"))  # The gauges of queues need a queue.

        # The gauge of a lag needs a subscription. Only an application runs one, so this is the state that it would store.
        state = {"Epoch": 0, "Done": {"Revision": 1}, "SavedAt": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        eventually(lambda: run(*loom, "put", "loom/subscriptions/orders/sql/.state", json.dumps(state)))
        self.wait_for_alerts()
        wait_for_answers([query for query in queries if "writes_failed" not in query])
        for variable in DASHBOARD["templating"]["list"][1:]:
            selector, label = re.fullmatch(r"label_values\((.+), (\w+)\)", filled(variable["query"])).groups()
            self.assertTrue(self.ask(f"label/{label}/values", **{"match[]": selector}))

        # Two metrics have no series until something goes wrong. A full store takes no puts, but deletes.
        def fill():
            # Each put is less than a tenth of the quota: a larger one is refused without an alarm.
            run(*loom, "put", uuid.uuid4(), "x" * 8000, expect=None)
            return self.ask("query", query="loom_store_alarms")["result"]

        eventually(fill)
        self.wait_for_alerts("LoomAlarm")
        end(members[1])
        end(members[2])
        self.wait_for_alerts("LoomAlarm", "LoomMemberDown", "LoomClusterHasNoLeader", "LoomPeerUnreachable")
        run(*loom, "del", "greeting", "--timeout", "2m", expect=None)
        wait_for_answers([query for query in queries if "writes_failed" in query])
        self.assertEqual(names - set(self.ask("label/__name__/values")), set())
        self.assertEqual({rule["health"] for rule in self.ask("rules")["groups"][0]["rules"]}, {"ok"})
