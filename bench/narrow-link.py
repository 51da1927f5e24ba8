#!/usr/bin/env python3
"""Measures how long writes pause when the leader's way out of its datacenter becomes too narrow.

Usage, as root: bench/narrow-link.py LOOM [--link MBIT] [--written MBIT] [--value BYTES] [--queue MS] [--all]

Three members run in network namespaces of their own. Callers put values through the two followers at a fixed rate,
whatever became of earlier puts. After 3 s, tc limits what the leader sends, or with --all what each member sends."""
import argparse, base64, json, os, subprocess, sys, tempfile, threading, time, urllib.request

parser = argparse.ArgumentParser()
parser.add_argument("loom")
parser.add_argument("--link", type=float, default=5)
parser.add_argument("--written", type=float, default=8)
parser.add_argument("--value", type=int, default=30_000)
parser.add_argument("--seconds", type=int, default=20)
parser.add_argument("--queue", type=int, default=20, help="how long packets may wait before the link, in ms")
parser.add_argument("--all", action="store_true")
given = parser.parse_args()
MEMBERS = [1, 2, 3]

if "IS_UNSHARED" not in os.environ:
    # The new process namespace ends the members with this script.
    command = ["unshare", "--net", "--mount-proc", "--pid", "--kill-child", sys.executable, *sys.argv]
    os.execvpe("unshare", command, {**os.environ, "IS_UNSHARED": "1"})


def shell(command):
    subprocess.run(["sh", "-ec", command], check=True)


def call(member, path, body):
    request = urllib.request.Request(f"http://10.1.{member}.2:2379/v3/{path}", json.dumps(body).encode())
    return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30))


def start(directory):
    """Each member has one interface to the other members, and one to the callers, which is never limited."""
    shell("mount -t tmpfs none /run; ip link add peers type bridge; ip link set peers up")
    cluster = ",".join(f"m{m}@dc{m}=http://10.0.0.{m}:2380" for m in MEMBERS)
    for m in MEMBERS:
        shell(f"""ip netns add m{m}; ip -n m{m} link set lo up
            ip link add p{m} type veth peer name wan netns m{m}; ip link set p{m} master peers up
            ip -n m{m} addr add 10.0.0.{m}/24 dev wan; ip -n m{m} link set wan up
            ip link add c{m} type veth peer name lan netns m{m}; ip addr add 10.1.{m}.1/24 dev c{m}; ip link set c{m} up
            ip -n m{m} addr add 10.1.{m}.2/24 dev lan; ip -n m{m} link set lan up""")
        flags = f"--name m{m} --data-dir {directory}/m{m} --initial-cluster {cluster} --listen-client-urls http://10.1.{m}.2:2379"
        subprocess.Popen(["ip", "netns", "exec", f"m{m}", given.loom, "serve", *flags.split()], stderr=open(f"{directory}/log", "a"))


def await_leader():
    for _ in range(300):
        try:
            for m in MEMBERS: call(m, "kv/put", {"key": "YQ==", "value": "YQ=="})
            statuses = {m: call(m, "maintenance/status", {}) for m in MEMBERS}
            return next((m, int(s["raftTerm"])) for m, s in statuses.items() if s["leader"] == s["header"]["member_id"])
        except (OSError, KeyError, StopIteration):
            time.sleep(0.2)
    sys.exit("the cluster has no leader")


def put(member, value, acknowledged):
    began = time.time()
    try:
        call(member, "kv/put", {"key": "YQ==", "value": value})
        acknowledged.append((time.time(), time.time() - began))
    except OSError:
        pass


def write(members, seconds, acknowledged):
    value = base64.b64encode(os.urandom(given.value)).decode()
    interval = given.value * 8 / (given.written * 1e6)
    began, count = time.time(), int(seconds / interval)
    for i in range(count):
        threading.Thread(target=put, args=(members[i % 2], value, acknowledged), daemon=True).start()
        time.sleep(max(0, began + (i + 1) * interval - time.time()))
    return count


with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
    start(directory)
    await_leader()
    write(MEMBERS, 3, [])
    leader, term = await_leader()
    followers = [m for m in MEMBERS if m != leader]
    for m in MEMBERS if given.all else [leader]:
        shell(f"tc -n m{m} qdisc add dev wan root tbf rate {given.link}mbit burst 16kb latency {given.queue}ms")
    acknowledged, began = [], time.time()
    sent = write(followers, given.seconds, acknowledged)
    times = [began, *sorted(at for at, _ in acknowledged), time.time()]
    pause = max(later - earlier for earlier, later in zip(times, times[1:]))
    slowest = max((took for _, took in acknowledged), default=float("nan"))
    terms = max(int(call(m, "maintenance/status", {})["raftTerm"]) for m in MEMBERS) - term
    resigned = open(f"{directory}/log").read().count("writes pile up on its links")
    print(f"longest pause {pause:.1f} s, slowest put {slowest:.1f} s, {len(times) - 2} of {sent} puts, {terms} new terms, {resigned} by stepping down")
