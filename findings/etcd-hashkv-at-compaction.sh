#!/usr/bin/env bash
# etcd 3.5.30: one state has two hashes. After a compaction at the newest revision, HashKV of that revision by its number
# gives the hash from before the compaction, with the previous compact_revision. HashKV of "the newest" gives the new one.
# So a tool that compares a copy with etcd at a fixed revision finds a difference that does not exist.
#
# Needs apt, Debian's keyring and jq. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work" && mkdir -p lists/partial cache
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian forky main" >sources.list
apt=(-qq -o Dir::State="$work" -o Dir::State::status=/dev/null -o Dir::Cache="$work/cache" -o APT::Sandbox::User="$(id -un)"
    -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=/dev/null)
apt-get "${apt[@]}" update && apt-get "${apt[@]}" download etcd-server etcd-client
for package in ./*.deb; do dpkg -x "$package" root; done
root/usr/bin/etcd --version | grep -x 'etcd Version: 3.5.30'

url=http://127.0.0.1:42379
root/usr/bin/etcd --data-dir data --listen-client-urls $url --advertise-client-urls $url --listen-peer-urls http://127.0.0.1:42380 2>log &
ctl() { root/usr/bin/etcdctl --endpoints $url --command-timeout 30s "$@"; }
for value in 1 2 3; do ctl put a $value >/dev/null; done
hash() { ctl endpoint hashkv --rev "$1" -w json | jq -c '.[0].HashKV | {hash, compact_revision}'; }
before=$(hash 4)
ctl compact 4 --physical
sleep 1
numbered=$(hash 4) newest=$(hash 0)
printf 'before the compaction: %s\nafter it, revision 4:  %s\nafter it, the newest:  %s\n' "$before" "$numbered" "$newest"
[ "$(jq .compact_revision <<<"$numbered")" = -1 ] && [ "$(jq .compact_revision <<<"$newest")" = 4 ] && [ "$numbered" = "$before" ]
