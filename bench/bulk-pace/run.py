#!/usr/bin/env python3
"""Shows what bulk work does to a slow replica in two checkouts: run.py BEFORE AFTER [SCENARIO...]

Either may also be the program of this folder, already built. It needs root, because a cgroup slows the replica: that gets
half of the CPU time that a follower uses for the same work in the first checkout.
"""
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
RECORDS = 200_000
SECONDS = 40
PERIOD_MICROSECONDS = 20_000
PROJECT = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <DefineConstants>{constants}</DefineConstants>
    <InvariantGlobalization>true</InvariantGlobalization>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="{source}/Program.cs;{source}/../Loom.Bench/Bank/Account.cs" />
    <ProjectReference Include="{checkout}/src/Loom.Store/Loom.Store.csproj" />
    <Using Include="Loom" />
  </ItemGroup>
</Project>"""


def build(checkout, folder):
    if checkout.endswith(".dll"):
        return checkout
    folder.mkdir()
    checkout = pathlib.Path(checkout).resolve()
    constants = "HAS_UPDATE_IN_STEPS" if (checkout / "src/Loom.Core/Records/BulkUpdates").exists() else ""
    if "bool overwrite" in (checkout / "src/Loom.Core/Records/LoomMap.Load.cs").read_text():
        constants += ";HAS_OVERWRITE"
    (folder / "replica.csproj").write_text(PROJECT.format(source=HERE, checkout=checkout, constants=constants))
    subprocess.run(["dotnet", "build", folder, "-c", "Release", "-v", "q"], check=True, stdout=sys.stderr)
    return folder / "bin/Release/net11.0/replica.dll"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def tell(replica, line):
    print(line, file=replica.stdin, flush=True)


def ask(replica, line):
    tell(replica, line)
    return replica.stdout.readline().strip()


def cpu_seconds(replica):
    fields = pathlib.Path(f"/proc/{replica.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Cluster(contextlib.ExitStack):
    """Three members with the accounts. The bulk work runs in the leader's process."""

    def __init__(self, program):
        super().__init__()
        self.program = program
        self.folder = self.enter_context(tempfile.TemporaryDirectory())
        self.is_cgroup2 = os.path.exists("/sys/fs/cgroup/cgroup.controllers")
        self.cgroup = pathlib.Path("/sys/fs/cgroup", "" if self.is_cgroup2 else "cpu", f"loom-bulk-pace-{os.getpid()}")
        self.cgroup.mkdir()
        self.callback(self.cgroup.rmdir)
        self.peers = ",".join(f"m{i}=http://127.0.0.1:{free_port()}" for i in range(3))

    def __enter__(self):
        members = [self.start(f"m{i}") for i in range(3)]
        for member in members:
            ask(member, "ready")
        ask(members[0], f"load {RECORDS}")
        self.leader, self.follower, self.other = sorted(members, key=lambda member: ask(member, "leads") != "True")
        ask(self.leader, "start-clock")
        return self

    def start(self, name):
        command = ["dotnet", self.program, f"{self.folder}/{name}", name, self.peers]
        replica = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        replica.name = name
        self.callback(replica.wait)
        self.callback(replica.kill)
        return replica

    def slow_down(self, replica, cores):
        quota = max(1000, int(cores * PERIOD_MICROSECONDS))
        if self.is_cgroup2:
            (self.cgroup / "cpu.max").write_text(f"{quota} {PERIOD_MICROSECONDS}")
        else:
            (self.cgroup / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
            (self.cgroup / "cpu.cfs_quota_us").write_text(str(quota))
        (self.cgroup / "cgroup.procs").write_text(str(replica.pid))

    def watch(self, replica, seconds=SECONDS):
        """Returns the records of bulk work a second, and the worst lag of the replica in seconds."""
        done, start, lags = int(ask(self.leader, "done")), time.monotonic(), []
        while time.monotonic() < start + seconds:
            time.sleep(0.5)
            lags.append(float(ask(replica, "lag")))
        return (int(ask(self.leader, "done")) - done) / (time.monotonic() - start), max(lags)


def half_of_a_follower(program):
    """Returns half of the cores that a follower uses beside a load."""
    with Cluster(program) as cluster:
        ask(cluster.leader, f"start-loads {RECORDS}")
        before = cpu_seconds(cluster.follower)
        time.sleep(10)
        return (cpu_seconds(cluster.follower) - before) / 10 / 2


def slow_follower(cluster, cores):
    """A follower is slow during a load. Then the leader dies, and both survivors put."""
    cluster.slow_down(cluster.follower, cores)
    ask(cluster.leader, f"start-loads {RECORDS}")
    rate, lag = cluster.watch(cluster.follower)
    cluster.leader.kill()
    survivors = [cluster.follower, cluster.other]
    for survivor in survivors:
        tell(survivor, "put")
    slow, fast = (float(survivor.stdout.readline()) for survivor in survivors)
    return f"{rate:,.0f} records/s, worst lag {lag:.1f} s, first put after {slow:.1f} s there and {fast:.1f} s at the other"


def new_server(cluster, cores, name):
    """A server starts beside an update, defines an index, and gets requests once it is ready."""
    ask(cluster.leader, "start-updates")
    start = time.monotonic()
    server = cluster.start(name)
    ask(server, "ready")
    ready = time.monotonic() - start
    cluster.slow_down(server, cores)
    ask(server, "start-build")
    ask(server, "start-requests")
    rate, lag = cluster.watch(server)
    requests, failures, longest = ask(server, "requests").split()
    return (
        f"{rate:,.0f} records/s, ready after {ready:.1f} s, worst lag {lag:.1f} s, "
        f"{failures} of {requests} requests failed, the longest took {float(longest):.1f} s"
    )


def new_member(cluster, cores):
    cluster.follower.stdin.close()
    cluster.follower.wait()
    return new_server(cluster, cores, cluster.follower.name)


def new_observer(cluster, cores):
    return new_server(cluster, cores, "observer")


def frozen_follower(cluster, _):
    """A load runs with three healthy members and an observer, and then with one member frozen."""
    ask(cluster.start("observer"), "ready")
    ask(cluster.leader, f"start-loads {RECORDS}")
    healthy, _ = cluster.watch(cluster.other, seconds=10)
    cluster.follower.send_signal(signal.SIGSTOP)
    first, _ = cluster.watch(cluster.other, seconds=5)
    later, _ = cluster.watch(cluster.other, seconds=10)
    return f"{healthy:,.0f} records/s with all healthy, {first:,.0f} in the 5 s after the freeze, and then {later:,.0f}"


def main():
    scenarios = {run.__name__: run for run in [new_member, new_observer, slow_follower, frozen_follower]}
    with tempfile.TemporaryDirectory() as folder:
        programs = [build(checkout, pathlib.Path(folder) / str(i)) for i, checkout in enumerate(sys.argv[1:3])]
        cores = half_of_a_follower(programs[0])
        print(f"The slow replica gets {cores:.2f} cores.", flush=True)
        for name in sys.argv[3:] or scenarios:
            for side, program in zip(["before", "after"], programs):
                with Cluster(program) as cluster:
                    print(f"{name}, {side}: {scenarios[name](cluster, cores)}", flush=True)


if __name__ == "__main__":
    main()
