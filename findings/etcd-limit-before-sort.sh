#!/usr/bin/env bash
# etcd 3.5.30: a range with a sort target and a limit, but without an order, sorts only the first limit + 1 keys.
# Without a limit, the same request sorts all keys in ascending order. So "the oldest key" is a wrong key, with no error:
# of a, b, c and d, written in reverse, `get --sort-by MODIFY --limit 1` prints b, and with `--order ASCEND` it prints d.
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
for key in d c b a; do ctl put "k/$key" value >/dev/null; done
keys() { ctl get --prefix k/ --keys-only --sort-by MODIFY "$@" | xargs; }
all=$(keys) first=$(keys --limit 1) ordered=$(keys --limit 1 --order ASCEND)
printf 'all, by revision:         %s\nthe first:                %s\nthe first, with an order: %s\n' "$all" "$first" "$ordered"
[ "$all" = "k/d k/c k/b k/a" ] && [ "$first" = k/b ] && [ "$ordered" = k/d ]
