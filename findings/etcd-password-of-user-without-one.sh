#!/usr/bin/env bash
# etcd 3.5.30: "etcdctl user passwd" prints "Password updated" for a user who was added with --no-password, and sets none.
# The user still cannot log in. So an operator who gives a certificate's user a fallback password has none.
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

url=http://127.0.0.1:42479
root/usr/bin/etcd --data-dir data --listen-client-urls $url --advertise-client-urls $url --listen-peer-urls http://127.0.0.1:42480 --bcrypt-cost 4 2>log &
ctl() { root/usr/bin/etcdctl --endpoints $url --dial-timeout 30s --command-timeout 30s "$@"; }
{ ctl user add root:first; ctl user grant-role root root; ctl user add robot --no-password; ctl user grant-role robot root; } >/dev/null
said=$(echo second | ctl user passwd robot --interactive=false)
ctl auth enable >/dev/null 2>&1
login=$(ctl --user robot:second get a 2>&1 | tail -1)
printf 'user passwd: %s\nthe login:   %s\n' "$said" "$login"
[ "$said" = "Password updated" ] && [[ $login == *"password was given for no password user"* ]]
