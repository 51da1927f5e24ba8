#!/usr/bin/env bash
# The laboratory's share of `.ci/run full`: one seed of each suite of faults, and the two seeded violations, which must be caught.
# After that how soon every member serves when a cut of the network ends (cuts.py); all cuts, for half an hour: LAB_SUITES=cuts LAB_CUTS=long.
# More seeds: LAB_SEEDS="1 2 3" tests/lab/ci.sh; some suites only: LAB_SUITES="power damage". Prints one line `lab PASS …` or `lab FAIL …` per run.
set -u
cd "$(dirname "$0")"
for tool in gcc go make nft ip python3 etcdctl; do
    command -v "$tool" >/dev/null || { echo "lab FAIL: $tool is not installed (see README.md)"; exit 1; }
done
[ "$(id -u)" = 0 ] || { echo "lab FAIL: the laboratory needs root (network namespaces, loop disks)"; exit 1; }
make -s || { echo "lab FAIL: make"; exit 1; }
app="${LOOM_APP:-}"
if [ -z "$app" ]; then
    app="$PWD/bin/app"
    dotnet publish ../../src/Loom.Server -c Release -r linux-x64 -o "$app" -v q --nologo || { echo "lab FAIL: publish"; exit 1; }
fi
export PATH="$app:$PATH"
seconds="${LAB_SECONDS:-45}"

# Which faults came how often.
injected() {
    python3 -c 'import json, sys; print(", ".join(f"{name} {count}" for name, count in sorted(json.load(open(sys.argv[1])).get("injected", {}).items())) or "no faults")' "$1"
}

target=loom
# run NAME EXPECTED-EXIT ARGS…: a violation that must be caught has the expected exit status 1.
run() {
    local name="$1" expected="$2" out
    shift 2
    out="results/$name"
    ./run.py --target "targets/$target.json" --out "$out" "$@" >"results/$name.log" 2>&1
    local status=$?
    if [ "$status" = "$expected" ]; then echo "lab PASS $name (exit $status as expected; $(injected "$out/summary.json"))"
    else echo "lab FAIL $name: exit $status, expected $expected"; tail -40 "results/$name.log"; fi
}

# How soon every member serves when a cut of the network ends: within two seconds.
cuts() {
    local cluster=loom
    [ "${LAB_CUTS:-}" = long ] && cluster=loom-standbys
    if ./cuts.py --target "targets/$cluster.json" --cuts "${LAB_CUTS:-all:drop:10,leader:drop:6,follower:reject:5,mute:drop:5}" --seed "$1" --out "results/cuts-$1.json" >"results/cuts-$1.log" 2>&1
    then echo "lab PASS cuts-$1"
    else echo "lab FAIL cuts-$1"
    fi
    tail -60 "results/cuts-$1.log"
}

# Members are restarted one by one, and then speak an invented next level.
upgrade() {
    run "upgrade-$1" 0 --seconds "${LAB_SECONDS:-25}" --hold 1 --interval 1 --faults upgrade,upgrade,kill --model rev --seed "$1"
}

# Read leases over a WAN, on six members. All kinds of fault take six minutes: LAB_LEASES=long.
leases() {
    local faults=kill-leader,pause,isolate-dc,pause-leader,asym,powercut-dc,wanspike length="${LAB_SECONDS:-60}"
    if [ "${LAB_LEASES:-}" = long ]; then
        faults+=,partition,isolate-leader,bridge,loss,kill,kill-all,powercut,powercut-all,slowsync,failsync,diskfull,bitflip,truncate length=360
    fi
    target=loom-standbys
    LOOM_READ_LEASES=true run "leases-$1" 0 --seconds "$length" --wan 20,40,80 --workers 18 --faults "$faults" --model rev --seed "$1"
    if [ "${LAB_LEASES:-}" = long ]; then
        target=loom
        LOOM_READ_LEASES=true run "leases-members-$1" 0 --seconds 90 --wan 20,40,80 --faults grow,shrink,move,kill,partition --model rev --seed "$1"
    fi
}

# Three voters and three observers. etcd's clients call all six, and so do three of Loom.Client.
fleet() {
    target=loom-observers
    if [ -z "${clients:-}" ]; then
        dotnet publish clients -c Release -o bin/clients -v q --nologo || { echo "lab FAIL fleet-$1: the clients cannot be built"; return; }
        clients="$PWD/bin/clients/Loom.Lab.Clients"
    fi
    run "fleet-$1" 0 --seconds "${LAB_SECONDS:-75}" --hold 3 --interval 3 --wan 10,20,30 --workers 12 --rate 150 --ops-per-key 1000000 --clients "$clients" \
        --faults kill,kill-leader,kill-observers,pause,pause-leader,isolate-dc,partition,mute,powercut-dc --model rev --seed "$1"
}

mkdir -p results
for seed in ${LAB_SEEDS:-1}; do
    for suite in ${LAB_SUITES:-mixed members upgrade power datacenters disks damage leases half-dead fleet cuts}; do
        target=loom
        case "$suite" in
            mixed) faults=kill,kill-leader,pause,pause-leader,partition ;;
            members) faults=grow,shrink,move,kill,partition ;;
            upgrade) upgrade "$seed"; continue ;;
            power) faults=powercut,powercut-all ;;
            datacenters) target=loom-standbys faults=powercut,powercut-dc,powercut-all ;;
            disks) faults=slowsync,failsync,diskfull ;;
            damage) faults=bitflip,truncate,bitflip-tail,zero-tail ;;
            leases) leases "$seed"; continue ;;
            half-dead) run "half-dead-$seed" 0 --seconds "${LAB_SECONDS:-50}" --wan 20,40,80 --faults bridge,asym,mute,loss --model rev --seed "$seed"; continue ;;
            fleet) fleet "$seed"; continue ;;
            cuts) cuts "$seed"; continue ;;
            *) echo "lab FAIL: no suite $suite (mixed members upgrade power datacenters disks damage leases half-dead fleet cuts)"; exit 1 ;;
        esac
        run "$suite-$seed" 0 --seconds "$seconds" --faults "$faults" --model rev --seed "$seed"
    done
done
target=loom
if [ "${LAB_VIOLATIONS:-1}" = 1 ]; then
    run stale-reads 1 --seconds 25 --faults partition --serializable --seed 1
    run lying-disk 1 --seconds 25 --faults powercut-all --wrap 'sync lie' --seed 1
fi
