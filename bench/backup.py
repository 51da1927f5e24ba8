#!/usr/bin/env python3
"""CPU and time of a backup over gRPC, for native nodes in turn.

bench/backup.py --keys 300 --value-size 1000000 before=PATH now=PATH
With --memory MIB each node runs in a memory cgroup (version 1, needs root), which also bounds its page cache.
"""
import argparse, base64, http.client, json, os, random, shutil, statistics, subprocess, tempfile, time

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("nodes", nargs="+", metavar="NAME=PATH")
parser.add_argument("--keys", type=int, required=True)
parser.add_argument("--value-size", type=int, required=True)
parser.add_argument("--rounds", type=int, default=3)
parser.add_argument("--memory", type=int)
options = parser.parse_args()


def post(port, path, body):
    connection = http.client.HTTPConnection("127.0.0.1", port)
    connection.request("POST", path, json.dumps(body))
    response = connection.getresponse()
    if response.status != 200:
        raise OSError(response.read())


def start(program, folder, port):
    client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
    node = subprocess.Popen(
        [program, "serve", "--data-dir", folder, "--listen-client-urls", client, "--advertise-client-urls", client]
        + ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
        stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    while node.poll() is None:
        try:
            post(port, "/v3/kv/range", {"key": "AA=="})
            return node
        except OSError:
            time.sleep(0.1)
    raise SystemExit(f"{program} did not start")


def fill(port):
    """Keys are written in a random order, so their order is not that of the disk."""
    value = base64.b64encode(os.urandom(options.value_size)).decode()
    keys = [base64.b64encode(b"key/%09d" % i).decode() for i in range(options.keys)]
    random.Random(1).shuffle(keys)
    step = max(1, min(128, 1_000_000 // options.value_size))
    for i in range(0, len(keys), step):
        post(port, "/v3/kv/txn", {"success": [{"request_put": {"key": key, "value": value}} for key in keys[i:i + step]]})


def limit(node, folder):
    """The group lies below that of this script. What the node has cached so far is dropped."""
    own = next(line.split(":")[2].strip() for line in open("/proc/self/cgroup") if ":memory:" in line)
    group = f"/sys/fs/cgroup/memory{own}/loom-bench-{node.pid}"
    os.mkdir(group)
    for name, text in ("memory.limit_in_bytes", options.memory << 20), ("cgroup.procs", node.pid):
        with open(f"{group}/{name}", "w") as file:
            file.write(str(text))
    os.sync()
    for parent, _, names in os.walk(folder):
        for name in names:
            with open(f"{parent}/{name}") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return group


def usage(node):
    """Seconds of CPU, and bytes read from the disk."""
    fields = open(f"/proc/{node.pid}/stat").read().rsplit(")", 1)[1].split()
    read = next(int(line.split()[1]) for line in open(f"/proc/{node.pid}/io") if line.startswith("read_bytes"))
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), read


root, nodes, groups, results = tempfile.mkdtemp(prefix="loom-backup-"), [], [], {}
try:
    for number, (name, program) in enumerate(one.split("=") for one in options.nodes):
        port = 24790 + 2 * number
        nodes.append((name, program, port, start(program, f"{root}/{name}", port)))
        fill(port)
        groups += [limit(nodes[-1][3], f"{root}/{name}")] if options.memory else []
    for _ in range(options.rounds):
        for name, program, port, node in nodes:
            (cpu, read), began = usage(node), time.monotonic()
            subprocess.run([program, "backup", "save", f"{root}/backup", "--endpoints", f"127.0.0.1:{port}"], check=True, capture_output=True)
            seconds, after, size = time.monotonic() - began, usage(node), os.path.getsize(f"{root}/backup")
            results.setdefault(name, []).append((size / 1e6, seconds, (after[0] - cpu) / size * 1e9, (after[1] - read) / size))
            os.remove(f"{root}/backup")
finally:
    for *_, node in nodes:
        node.kill()
        node.wait()
    for group in groups:
        os.rmdir(group)
    shutil.rmtree(root)

print("| node | backup, MB | seconds | the node's CPU, s a GB | bytes read from the disk for a byte |\n|---|---|---|---|---|")
for name, rounds in results.items():
    print(f"| {name} | " + " | ".join(f"{statistics.median(column):.2f}" for column in zip(*rounds)) + " |")
