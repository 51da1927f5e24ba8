#!/usr/bin/env bash
# DuckDB 1.5.1: read_json changes the digits of a JSON number, although the declared DECIMAL(38,2) can hold all of them.
# 12345678901234567.89 becomes 12345678901234567.68, without an error. In a column of the type JSON it becomes
# 12345678901234568.0. The same digits in a JSON string are read exactly.
#
# Needs micromamba. Exit code 0: the behaviour is as described here.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -y -q -p "$work/env" -c conda-forge duckdb-cli=1.5.1 >/dev/null
env/bin/duckdb --version | grep '^v1\.5\.1 '

echo '{"number": 12345678901234567.89, "string": "12345678901234567.89"}' >row.json
read_as() { env/bin/duckdb -list -noheader -c "SELECT * FROM read_json('row.json', columns = {$1: '$2'})"; }
number=$(read_as number 'DECIMAL(38,2)')
json=$(read_as number JSON)
string=$(read_as string 'DECIMAL(38,2)')
printf 'the number as DECIMAL: %s\nthe number as JSON:    %s\nthe string as DECIMAL: %s\n' "$number" "$json" "$string"
[ "$number $json $string" = "12345678901234567.68 12345678901234568.0 12345678901234567.89" ]
