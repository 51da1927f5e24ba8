#!/usr/bin/python3
"""What does a repair cost? Three members hold 1 GB, in a network namespace of their own. Needs root and 7 GB of disk.

  unshare --net tests/lab/repair.py PATH/loom
First one bit flips in a running member, and a client reads that key there. Printed are all bytes on the network meanwhile.
Then 1,000 bits flip in different records of the three members. No client reads until their scrubs have repaired them all.
Exit status: 0 every value is intact on every member, 1 otherwise."""
import glob, mmap, os, random, re, subprocess, sys, tempfile, time, urllib.request
import grpc
from etcd3.etcdrpc import rpc_pb2 as pb, rpc_pb2_grpc as stubs

KEYS, OLD_KEYS, FLIPS = 10_000, 9_000, 1_000
MEMBERS = range(3)
LIST = ",".join(f"m{m}@dc{m}=http://127.0.0.1:{2480 + m}" for m in MEMBERS)


def key(n): return b"key/%05d" % n
def value(n): return random.Random(n).randbytes(100_000)
def sent(): return int(re.search(r"lo: *(\d+)", open("/proc/net/dev").read())[1])
def get(kv, n): return kv.Range(pb.RangeRequest(key=key(n), serializable=True), timeout=30).kvs[0].value


def start(root):
    nodes = [subprocess.Popen([sys.argv[1], "serve", "--exit-with-stdin", "--name", f"m{m}", "--data-dir", f"{root}/m{m}", "--initial-cluster", LIST,
                               "--listen-client-urls", f"http://127.0.0.1:{2470 + m}", "--log-level", "error"], stdin=subprocess.PIPE) for m in MEMBERS]
    clients = [stubs.KVStub(grpc.insecure_channel(f"127.0.0.1:{2470 + m}", [("grpc.enable_http_proxy", 0)])) for m in MEMBERS]
    for kv in clients:
        while not serves(kv): time.sleep(0.5)
    return nodes, clients


def serves(kv):
    try: return kv.Range(pb.RangeRequest(key=b"x"), timeout=10) is not None
    except grpc.RpcError: return False


def stop(nodes):
    for node in nodes: node.terminate()
    for node in nodes: node.wait()


def flip(directory, numbers):
    """A record has its key right before its value."""
    for path in filter(os.path.getsize, glob.glob(f"{directory}/records/g-*/hlog.log.*")):
        with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as content:
            for at in [found.end() for found in re.finditer(rb"key/(\d{5})", content) if int(found[1]) in numbers]: content[at + 50_000] ^= 1


def repaired(m):
    metrics = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{2470 + m}/metrics").read().decode()
    return int(float(re.search(r"^loom_store_repaired_total\S* (\S+)", metrics, re.M)[1]))


def main(root):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    nodes, clients = start(root)
    for n in range(KEYS): clients[0].Put(pb.PutRequest(key=key(n), value=value(n)), timeout=30)
    flip(f"{root}/m1", {0})
    clients[1].Range(pb.RangeRequest(key=key(KEYS - 1)), timeout=30)
    before, began = sent(), time.monotonic()
    intact = get(clients[1], 0) == value(0)
    print(f"one record: intact {intact}, {time.monotonic() - began:.3f} s, {sent() - before} bytes with the response to the client", flush=True)

    stop(nodes)
    damaged = random.Random(1).sample(range(1, OLD_KEYS), FLIPS)
    for m in MEMBERS: flip(f"{root}/m{m}", set(damaged[m::3]))
    began = time.monotonic()
    nodes, clients = start(root)
    while (count := sum(map(repaired, MEMBERS))) < FLIPS and time.monotonic() < began + 600: time.sleep(1)
    print(f"{FLIPS} bits: {count} records repaired, {time.monotonic() - began:.0f} s after the start", flush=True)
    wrong = sum(get(kv, n) != value(n) for kv in clients for n in range(KEYS))
    print(f"{wrong} wrong values of {3 * KEYS}")
    stop(nodes)
    return 0 if intact and count == FLIPS and wrong == 0 else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="loom-repair-") as folder: status = main(folder)
    sys.exit(status)
