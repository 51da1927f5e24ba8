#!/usr/bin/env python3
"""Measures when a web application with the bank's accounts is live and ready: run.py RECORDS [ROUNDS]

An application without records and one with them start in turn, each after a kill. A third start gets SIGTERM as soon as it
is live. With DATA=FOLDER the program and the members stay there, and a later run loads nothing.
"""
import http.client
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
PORT = 23870
START_SECONDS = 600
PROJECT = """<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <EnableDefaultItems>false</EnableDefaultItems>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="{here}/Program.cs;{here}/../Loom.Bench/Bank/Account.cs" />
    <ProjectReference Include="{here}/../../src/Loom.AspNetCore/Loom.AspNetCore.csproj" />
    <Using Include="Loom" />
  </ItemGroup>
</Project>"""


def build(folder):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "listen.csproj").write_text(PROJECT.format(here=HERE))
    subprocess.run(["dotnet", "build", folder, "-c", "Release", "-v", "q"], check=True, stdout=sys.stderr)
    return folder / "bin/Release/net11.0/listen.dll"


def start(program, data, *more):
    settings = [f"--urls=http://127.0.0.1:{PORT}", f"--Loom:DataDirectory={data}", "--Loom:SingleMember=true"]
    quiet = "--Logging:LogLevel:Microsoft.AspNetCore=Warning"
    return subprocess.Popen(["dotnet", program, *settings, quiet, *more], cwd=program.parent, stdout=sys.stderr)


def passes(path):
    connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=30)
    try:
        connection.request("GET", path)
        return connection.getresponse().status == 200
    except ConnectionError:
        return False
    finally:
        connection.close()


def polls(app, path):
    """Yields until a probe passes."""
    until = time.monotonic() + START_SECONDS
    while not passes(path):
        if app.poll() is not None or time.monotonic() > until:
            raise RuntimeError(f"{path} has not passed")
        yield
        time.sleep(0.02)


def measure(program, data):
    began = time.monotonic()
    with start(program, data) as app:
        try:
            list(polls(app, "/livez"))
            live = time.monotonic() - began
            slowest = 0
            for _ in polls(app, "/readyz"):
                asked = time.monotonic()
                if not passes("/livez"):
                    raise RuntimeError("/livez has failed")
                slowest = max(slowest, time.monotonic() - asked)
            ready = time.monotonic() - began
        finally:
            app.kill()
    return {"until live, s": live, "until ready, s": ready, "slowest liveness probe between, s": slowest}


def measure_stop(program, data):
    with start(program, data) as app:
        try:
            list(polls(app, "/livez"))
            began = time.monotonic()
            app.terminate()
            code = app.wait(START_SECONDS)
            return {"from SIGTERM to the exit, s": time.monotonic() - began, "exit code": code}
        finally:
            app.kill()


def main():
    records, rounds = int(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else 5
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(os.environ.get("DATA", folder))
        program = build(root / "program")
        sides = {count: root / f"data{count}" for count in (0, records)}
        for count, data in sides.items():
            if not data.exists() and start(program, data, f"--Records={count}").wait() != 0:
                raise RuntimeError("the accounts were not loaded")
        results = [
            [measure_stop(program, data) | measure(program, data) for data in sides.values()] for _ in range(rounds)
        ]

    print(f"| figure | no records | {records:,} records |")
    print("|---|---|---|")
    for name in results[0][0]:
        columns = ([pair[i][name] for pair in results] for i in (0, 1))
        print(f"| {name} |", *(f"{statistics.median(one):.2f} ({min(one):.2f} to {max(one):.2f}) |" for one in columns))


main()
