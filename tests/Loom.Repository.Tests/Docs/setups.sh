# The shell in which PageRun runs a page. CONTRIBUTING.md, "Commands in pages", says how a page uses it.
set -eE -o pipefail
trap 'echo "exit code $? of: $BASH_COMMAND" >>"$_root/runner.log"' ERR
_root=$PWD

# ---- Setups. A page names one: <!-- setup: NAME -->

# Nothing runs. The page starts what it needs.
setup_none() { :; }

# The default: one fresh node on 127.0.0.1:2379, its data in ./loom-data.
setup_node() {
    spawn default loom serve
    ready
}

# The same, with the waiting job request-7 in the queue exports. PageRun has put it into ./loom-data.
setup_jobs() { setup_node; }
setup_records() { setup_node; }

# The same, with the maps of ReportRecords. The argument is DuckDB.
setup_reports() {
    ln -s "$1" "$_root/bin/duckdb"
    setup_node
}

# east1, west1 and south1 in three datacenters. The reader sits at east1, which also listens on 127.0.0.1:2379.
setup_cluster() {
    member east1 --listen-client-urls http://10.0.1.1:2379,http://127.0.0.1:2379
    member west1
    member south1
    ready 10.0.1.1 10.0.2.1 10.0.3.1
}

# Debian's etcd on 10.0.0.1:2379. It has more keys than a page of make-mirror holds, and one key under a lease.
setup_etcd() {
    spawn etcd etcd --data-dir "$_root/data/etcd" --listen-client-urls http://10.0.0.1:2379 \
        --advertise-client-urls http://10.0.0.1:2379 --listen-peer-urls http://10.0.0.1:2380
    eventually etcdctl --endpoints 10.0.0.1:2379 put config/rate 100
    local batch lease
    for batch in $(seq 12); do
        { echo; seq -f "put orders/$batch/%g paid" 100; echo; echo; } | etcdctl --endpoints 10.0.0.1:2379 txn >/dev/null
    done
    lease=$(etcdctl --endpoints 10.0.0.1:2379 lease grant 3600 | cut -d' ' -f2)
    etcdctl --endpoints 10.0.0.1:2379 put workers/7 here --lease "$lease"
}

# A cluster has lost all its disks. Left are its backups in s3://backups/prod, their key, and an observer on 10.0.2.9.
# Its members were started once more, and have refused to form an empty cluster. The argument is the S3 server.
setup_lost() {
    export AWS_ACCESS_KEY_ID=reader AWS_SECRET_ACCESS_KEY=secret AWS_REGION=us-east-1 AWS_ENDPOINT_URL=http://10.0.0.9:8333
    mkdir "$_root/s3"
    echo '{"identities": [{"name": "r", "actions": ["Admin"], "credentials": [{"accessKey": "reader", "secretKey": "secret"}]}]}' >"$_root/s3/users"
    spawn s3 "$1" server -s3 -ip=10.0.0.9 -ip.bind=10.0.0.9 -dir="$_root/s3" -s3.config="$_root/s3/users" -s3.port.iceberg=0 \
        -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=100 -volume.minFreeSpace=0 \
        -filer.localSocket="$_root/s3/filer.sock" -s3.localSocket="$_root/s3/s3.sock"
    eventually curl -sSf -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u reader:secret \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$AWS_ENDPOINT_URL/backups"

    loom backup key backup.key
    local name flags=(--backup-url s3://backups/prod --backup-key-file backup.key)
    for name in east1 west1 south1; do member $name "${flags[@]}"; done
    # The observer ends when it meets the restored cluster. This loop is its supervisor.
    spawn observer sh -c 'until "$@"; do sleep 1; done' sh \
        loom serve --observer --seeds http://10.0.1.1:2380,http://10.0.2.1:2380 --listen-client-urls http://10.0.2.9:2379
    ready 10.0.1.1 10.0.2.1 10.0.3.1 10.0.2.9
    eventually loom config set placement-goal two-datacenters --endpoints 10.0.1.1:2379
    eventually loom config set quota 8GiB --endpoints 10.0.1.1:2379
    eventually loom config set history 24h --endpoints 10.0.1.1:2379
    etcdctl --endpoints 10.0.1.1:2379 user add ann:secret
    eventually loom put greeting hello --endpoints 10.0.1.1:2379
    eventually loom backup test s3://backups/prod --backup-key-file backup.key

    for name in east1 west1 south1; do stop $name; rm -r "$_root/data/$name"; done
    for name in east1 west1 south1; do member $name "${flags[@]}"; done
    eventually grep -q 'holds backups of the cluster' "$_root/east1.log"
    for name in east1 west1 south1; do stop $name; done
}

# ---- For the marks "before" and "after"

# The list of members of setup_cluster. A page may set another one before it calls member.
members=east1@east=http://10.0.1.1:2380,west1@west=http://10.0.2.1:2380,south1@south=http://10.0.3.1:2380

# member NAME [FLAGS]: starts a member. eastN has the address 10.0.1.N, westN 10.0.2.N, and southN 10.0.3.N.
member() {
    local -A nets=([east]=1 [west]=2 [south]=3)
    # A busy machine must not cause an election in the middle of a page. Members that the page starts get it, too.
    export LOOM_ELECTION_TIMEOUT=4s
    spawn "$1" loom serve --name "$1" --data-dir "$_root/data/$1" --initial-cluster "$members" \
        --listen-client-urls "http://10.0.${nets[${1%?}]}.${1: -1}:2379" "${@:2}"
}

# spawn NAME COMMAND...: starts a program in the background. A failure of the page shows the end of its log.
spawn() {
    "${@:2}" >>"$_root/$1.log" 2>&1 &
    echo $! >"$_root/$1.pid"
    disown
}

# stop NAME: stops what member or spawn has started. The node of setup_node is called default.
stop() {
    local pid
    pid=$(cat "$_root/$1.pid")
    kill "$pid"
    eventually test ! -e "/proc/$pid"
}

# stop_all: ends every member, also those that background blocks have started, so that the page can start others.
stop_all() {
    local pid
    # The page has its own processes. Its background blocks must not fail, so the members stop in order.
    for pid in $(grep -lszx 'serv[e]' /proc/[0-9]*/cmdline | cut -d/ -f3 || true); do
        if kill "$pid" 2>/dev/null; then eventually test ! -e "/proc/$pid"; fi
    done
}

# ready [HOST...]: waits until a write would succeed at port 2379 of each host; by default 127.0.0.1.
ready() {
    local host
    for host in "${@:-127.0.0.1}"; do eventually curl -sSf -m 10 "http://$host:2379/lb/write"; done
}

# eventually COMMAND...: repeats the command until it succeeds, for two minutes at most.
eventually() {
    local end=$((SECONDS + 120))
    until "$@" >"$_root/last-try" 2>&1; do
        if ((SECONDS > end)); then
            echo "this did not succeed in two minutes: $*"
            cat "$_root/last-try"
            return 1
        fi
        sleep 0.2
    done
}

# says TEXT COMMAND...: the command succeeds, and prints this text.
says() {
    local output
    output=$("${@:2}" 2>&1) && [[ $output == *"$1"* ]] || { echo "expected '$1' of ${*:2}: $output"; return 1; }
}

# printed TEXT: the block has printed this text.
printed() { grep -qF -- "$1" "$_block.out" "$_block.err" || { echo "the block did not print: $1"; return 1; }; }

# ---- For PageRun

# enter REPOSITORY LOOM_COMMAND
enter() {
    export LOOM=$1 HOME=$_root/home TMPDIR=$_root/tmp PATH=$_root/bin:$PATH
    mkdir -p bin data home tmp work
    printf '#!/bin/sh\nexec %s "$@"\n' "$2" >bin/loom
    chmod +x bin/loom

    # On the loopback device, this makes every address 10.0.x.y local.
    ip link set lo up
    ip address add 10.0.0.1/16 dev lo

    local folder
    for folder in /var/lib /var/backups /var/log; do
        if [ -d $folder ]; then mkdir -p "$_root$folder" && mount --bind "$_root$folder" $folder; fi
    done

    # .NET keeps its named mutexes here, whatever TMPDIR says, and the SDK takes one at its first run in a new home. Such a
    # mutex knows its owner by the id of a thread, and each page has the same ids. So pages must not share the folder.
    # The two folders inside must exist, because .NET would make them in /tmp, and cannot rename them across a mount.
    mkdir -p -m 777 /tmp/.dotnet mutexes mutexes/shm mutexes/lockfiles
    mount --bind mutexes /tmp/.dotnet

    # A busy machine may need longer than the 2 s and 5 s that etcdctl waits.
    export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
    cd work
}

at() {
    _block=$_root/$1
    echo "$1" >"$_root/at"
}

# In this very shell, so that the next block finds its variables and its folder.
run_block() { . "$_block.sh" >"$_block.out" 2>"$_block.err"; }

run_to_exit_code() {
    local code=0
    # In the background, because a shell ignores set -e in a command whose exit code it tests.
    (run_block) &
    wait $! || code=$?
    [ $code = "$1" ] || { echo "the exit code is $code, and the page says $1"; return 1; }
}

run_in_background() {
    touch "$_block.out" "$_block.err"
    (
        trap 'echo $? >"$_block.code"' EXIT
        run_block
    ) &
    disown
}

has_not_failed() { [ ! -s "$_block.code" ] || [ "$(cat "$_block.code")" = 0 ]; }

printed_just() { printf %s "$1" | diff - "$_block.out"; }
