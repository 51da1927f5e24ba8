#!/usr/bin/env python3
"""Compares the CPU of usual lists in two checkouts and in PostgreSQL: run.py BEFORE AFTER [RECORDS]

The three take turns of 200 ms on the same orders, and each figure is the median of those turns. PostgreSQL's figure is its
server process alone, with typed columns, the same two indexes and prepared statements. With more than 100,000 records,
only the filter over all of them is compared, and then the longest put beside four such scans.
"""
import contextlib
import glob
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
WARM_TURNS = 4
TURNS = 7
PORT = 22400
PROJECT = """<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <ServerGarbageCollection>false</ServerGarbageCollection>
    <DefineConstants>{constants}</DefineConstants>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="{source}/*.cs" />
    <ProjectReference Include="{checkout}/src/Loom.AspNetCore/Loom.AspNetCore.csproj" />
    <ProjectReference Include="{checkout}/src/Loom.Client/Loom.Client.csproj" />
    <Using Include="Loom" />
  </ItemGroup>
</Project>"""
TABLE = """
create table orders as select i id, (i % 10)::int tenant, i * 7919 % 2000 customer,
  case when i / 10 % 100 < 5 then 0 when i / 10 % 100 < 10 then 1 when i / 10 % 100 = 10 then 2 when i / 10 % 100 < 15 then 3 else 4 end status,
  timestamp '2026-01-01' + i * interval '5 min' as at, (i * 7919 % 50000 / 100.0)::numeric(9,2) total,
  'Order of ' || case when i % 4001 = 3 then 'walnut' else 'pine' end || ' shelves number ' || i title,
  i % 900 || ' Long Example Street, Exampleton' street,
  jsonb_build_array(jsonb_build_object('Sku', 'sku-' || i % 500, 'Count', 1, 'Price', 9.99),
    jsonb_build_object('Sku', 'sku-' || i % 77, 'Count', 2, 'Price', 19.5)) items
  from generate_series(0::int8, {records} - 1) i;
alter table orders add primary key (id);
create index on orders (tenant, status, at);
create index on orders (tenant, at);
vacuum analyze;
"""
OWN = "from orders where tenant = 3"
SQL = {
    "a filter over all": "select count(*) from orders where total > 400",
    "the newest 20 by an index": f"select * {OWN} and status = 2 order by at desc limit 20",
    "the same without that index": f"select * {OWN} and status + 1 = 3 order by at desc limit 20",
    "a count with a further filter": f"select count(*) {OWN} and total > 400",
    "page 200": f"select * {OWN} order by at desc offset 3980 limit 20",
    "a sort by another column": f"select * {OWN} order by total desc limit 20",
    "a word in the title": f"select * {OWN} and title ilike '%walnut%' order by at desc limit 20",
    "sums by month": f"select extract(month from at), sum(total) {OWN} group by 1",
    "sums by status, over all": "select status, sum(total) from orders group by 1",
}


def ask(process, line):
    print(line, file=process.stdin, flush=True)
    return process.stdout.readline().split()


def start(command):
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def build(checkout):
    """Builds the program against a checkout. The folder is kept, so that a further run builds only what has changed."""
    checkout = pathlib.Path(checkout).resolve()
    folder = pathlib.Path(tempfile.gettempdir()) / f"loom-lists-{checkout.name}"
    folder.mkdir(exist_ok=True)
    constants = "HAS_LINQ" if (checkout / "src/Loom.Core/Records/Queries").exists() else ""
    (folder / "lists.csproj").write_text(PROJECT.format(source=HERE, checkout=checkout, constants=constants))
    subprocess.run(["dotnet", "build", folder, "-c", "Release", "-v", "q"], check=True, stdout=sys.stderr)
    return folder / "bin/Release/net11.0/lists.dll"


@contextlib.contextmanager
def postgres(folder, records):
    """Starts a server with the orders, and gives a session of psql in which each list is prepared."""
    programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1]
    user = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"] if os.geteuid() == 0 else []
    os.chmod(folder, 0o777)
    control = [*user, f"{programs}/pg_ctl", "-s", "-D", f"{folder}/pg"]
    settings = f"-p {PORT} -h 127.0.0.1 -k '' -c max_parallel_workers_per_gather=0 -c jit=off"
    subprocess.run([*control, "initdb", "-o", "-U postgres -A trust --locale=C --no-sync"], check=True, cwd=folder, stdout=sys.stderr)
    subprocess.run([*control, "start", "-l", f"{folder}/pg.log", "-o", settings], check=True, cwd=folder)
    try:
        session = start([f"{programs}/psql", "-v", "ON_ERROR_STOP=1", "-qAt", "-h", "127.0.0.1", "-p", str(PORT), "-U", "postgres"])
        prepared = "".join(f"prepare q{i} as {sql};\n" for i, sql in enumerate(SQL.values()))
        ask(session, TABLE.format(records=records) + prepared + "select 1;")
        yield session
        session.communicate()
    finally:
        subprocess.run([*control, "stop", "-m", "immediate"], cwd=folder)


def postgres_turn(session, name):
    """Returns the milliseconds of CPU that the server takes for one call."""
    clock = "select split_part(pg_read_file('/proc/self/schedstat', 0, 99), ' ', 1);"
    ten = "\\o /dev/null\n" + f"execute q{list(SQL).index(name)};\n" * 10 + "\\o\n" + clock
    before, end, calls = int(ask(session, clock)[0]), time.monotonic() + 0.2, 0
    while time.monotonic() < end:
        after = int(ask(session, ten)[0])
        calls += 10
    return (after - before) / calls / 1e6


def measure(name, before, after, session):
    """Returns one turn of each side: before, embedded, through a client, and PostgreSQL."""
    turns = [ask(before, f"embedded;{name}"), ask(after, f"embedded;{name}"), ask(after, f"client;{name}")]
    assert turns[1][1] == turns[2][1], f"{name}: the client has another answer"
    assert turns[0][1] == turns[1][1], f"{name}: the builds have different answers"
    return [float(turn[0]) for turn in turns] + [postgres_turn(session, name)]


def compare(names, before, after, session):
    # All lists warm up before any is measured, because the runtime compiles for many seconds in the background.
    for name in names * WARM_TURNS:
        measure(name, before, after, session)
    print("| list | before, ms | embedded, ms | client, ms | PostgreSQL, ms | against before | against PostgreSQL | client against embedded |")
    print("|---|---|---|---|---|---|---|---|")
    for name in names:
        turns = [measure(name, before, after, session) for _ in range(TURNS)]
        times = [statistics.median(side) for side in zip(*turns)]
        ratios = [statistics.median(turn[top] / turn[bottom] for turn in turns) for top, bottom in [(1, 0), (1, 3), (2, 1)]]
        print(f"| {name} | " + " | ".join([f"{one:.3g}" for one in times] + [f"{one:.2f}" for one in ratios]) + " |", flush=True)


def main():
    records = int(sys.argv[3]) if len(sys.argv) > 3 else 100_000
    programs = [build(checkout) for checkout in sys.argv[1:3]]
    with tempfile.TemporaryDirectory() as folder, postgres(folder, records) as session:
        sides = [start(["dotnet", program, f"{folder}/{i}", str(PORT + 1 + i), str(records)]) for i, program in enumerate(programs)]
        names = [side.stdout.readline().strip().split(";") for side in sides][0]
        compare(names if records <= 100_000 else names[:1], *sides, session)
        for scans in [0, 4] if records > 100_000 else []:
            longest, puts = ask(sides[1], f"puts;{scans}")
            print(f"\nThe longest of {puts} puts beside {scans} scans took {float(longest):.0f} ms.")
        for side in sides:
            side.communicate()


if __name__ == "__main__":
    main()
