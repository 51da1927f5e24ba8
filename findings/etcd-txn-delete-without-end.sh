#!/usr/bin/env bash
# etcd 3.5.30: a transaction may not put a key and also delete a range that holds it. That is refused as "duplicate key".
# But if the range has no end, the same transaction succeeds, and the key that it has put is gone in that very revision.
# So code that replaces "all keys from here on" works with the delete first, and loses its writes in the other order.
#
# Needs apt and Debian's keyring. Exit code 0: the behaviour is as described here. It takes under a minute.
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
txn() { printf '\nput k/a value\n%s\n\n\n' "$1" | ctl txn --interactive=false 2>&1 | grep -E '^(SUCCESS|Error)'; }
bounded=$(txn 'del --prefix k/') open=$(txn 'del --from-key k/')
left=$(ctl get k/a)
printf 'with a prefix:  %s\nwithout an end: %s\nthe key afterwards: "%s"\n' "$bounded" "$open" "$left"
[[ $bounded = *'duplicate key'* ]] && [ "$open" = SUCCESS ] && [ -z "$left" ]
