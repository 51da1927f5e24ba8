#!/usr/bin/env python3
"""Seconds from a decay of the archive until an alert fires, in a real Prometheus that scrapes every 15 s.

unshare --mount bench/archive_alerts.py PATH-OF-LOOM
It needs root, because one archive is on a small file system of its own.
"""
import base64, glob, json, os, shutil, subprocess, sys, tempfile, time, urllib.request

loom, root, processes, targets = sys.argv[1], tempfile.mkdtemp(prefix="loom-decay-"), [], {}
web = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PROMETHEUS = "127.0.0.1:24899"


def spawn(*command):
    processes.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))


def run(*command):
    subprocess.run(command, check=True, capture_output=True)


def until(condition):
    for _ in range(1800):
        try:
            if result := condition():
                return result
        except OSError:
            pass
        time.sleep(0.1)
    raise SystemExit("A step took more than three minutes.")


def put(job, key, size=1):
    body = {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(os.urandom(size)).decode()}
    until(lambda: web.open(f"http://{targets[job][0]}/v3/kv/put", json.dumps(body).encode()))


def start(job, members=1):
    first = 24800 + 10 * len(targets)
    targets[job] = [f"127.0.0.1:{first + 2 * n}" for n in range(members)]
    cluster = ",".join(f"m{n}=http://127.0.0.1:{first + 2 * n + 1}" for n in range(members))
    run(loom, "backup", "key", f"{root}/{job}.key")
    for n, client in enumerate(targets[job]):
        shutil.copy(f"{root}/{job}.key", f"{root}/{job}-m{n}.key")
        spawn(loom, "serve", "--name", f"m{n}", "--data-dir", f"{root}/{job}-m{n}", "--initial-cluster", cluster,
              "--listen-client-urls", f"http://{client}", "--min-free-disk-bytes", "1048576",
              "--backup-dir", f"{root}/{job}", "--backup-key-file", f"{root}/{job}-m{n}.key")
    put(job, "first")
    until(lambda: glob.glob(f"{root}/{job}/*.base"))


def writer(job):
    """The name of a piece ends with the id of its writer."""
    own = max(glob.glob(f"{root}/{job}/*.log"), key=os.path.getmtime).rsplit("-", 1)[1][:-len(".log")]
    members = json.load(web.open(f"http://{targets[job][0]}/v3/cluster/member/list", b"{}"))["members"]
    return next(member["name"] for member in members if int(member["ID"]) == int(own, 16))


def firing():
    alerts = json.load(web.open(f"http://{PROMETHEUS}/api/v1/alerts"))["data"]["alerts"]
    return [(one["labels"]["job"], one["labels"]["alertname"]) for one in alerts
            if one["state"] == "firing" and one["labels"]["alertname"].startswith("LoomBackup")]


try:
    os.mkdir(f"{root}/no-room-for-a-base")
    run("mount", "-t", "tmpfs", "-o", "size=20m", "tmpfs", f"{root}/no-room-for-a-base")
    for job in "no-room-for-a-base", "key-file-replaced", "base-deleted", "healthy":
        start(job)
    start("key-only-at-the-writer", members=3)
    for n in range(12):
        put("no-room-for-a-base", f"large{n}", 1_000_000)
    with open(f"{root}/prometheus.yml", "w") as file:
        json.dump({
            "global": {"scrape_interval": "15s"},
            "rule_files": [os.path.abspath(f"{os.path.dirname(__file__)}/../packaging/monitoring/alerts.yml")],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": own}]} for job, own in targets.items()],
        }, file)
    spawn("prometheus", f"--config.file={root}/prometheus.yml", f"--storage.tsdb.path={root}/series", f"--web.listen-address={PROMETHEUS}")
    until(lambda: len(json.load(web.open(f"http://{PROMETHEUS}/api/v1/query?query=loom_backup_failing"))["data"]["result"]) == 7)
    assert firing() == []

    run(loom, "backup", "key", f"{root}/other.key")
    began, found = time.monotonic(), {}
    os.replace(f"{root}/other.key", f"{root}/key-file-replaced-m0.key")
    os.remove(glob.glob(f"{root}/base-deleted/*.base")[0])
    run(loom, "backup", "key", f"{root}/no-room-for-a-base-m0.key", "--rotate")
    run(loom, "backup", "key", f"{root}/key-only-at-the-writer-{writer('key-only-at-the-writer')}.key", "--rotate")
    while time.monotonic() - began < 75:
        for alert in firing():
            found.setdefault(alert, time.monotonic() - began)
        time.sleep(0.5)
finally:
    for process in processes:
        process.kill()
        process.wait()
    subprocess.run(["umount", f"{root}/no-room-for-a-base"])
    shutil.rmtree(root)

print("| decay | alert | seconds |\n|---|---|---|")
for (job, alert), seconds in sorted(found.items()):
    print(f"| {job.replace('-', ' ')} | `{alert}` | {seconds:.0f} |")
