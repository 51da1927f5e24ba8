#!/usr/bin/env bash
# DuckDB 1.5.1: UNION ALL and COALESCE of a DECIMAL(38,2) and a DECIMAL(38,4) round to two digits, without an error:
# 1.5555 becomes 1.56. With DECIMAL(18,2) and DECIMAL(18,4) the union keeps all digits, but the union of their sums does
# not, because a sum has the precision 38.
#
# Needs micromamba. Exit code 0: the behaviour is as described here.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
micromamba create -y -q -p "$work/env" -c conda-forge duckdb-cli=1.5.1 >/dev/null
env/bin/duckdb --version | grep '^v1\.5\.1 '

largest() { env/bin/duckdb -list -noheader -c "SELECT max(x) FROM ($1) AS t(x)"; }
wide=$(largest 'SELECT 1::DECIMAL(38,2) UNION ALL SELECT 1.5555::DECIMAL(38,4)')
coalesce=$(largest 'SELECT coalesce(1.5555::DECIMAL(38,4), 1::DECIMAL(38,2))')
narrow=$(largest 'SELECT 1::DECIMAL(18,2) UNION ALL SELECT 1.5555::DECIMAL(18,4)')
sums=$(largest 'SELECT sum(1::DECIMAL(18,2)) UNION ALL SELECT sum(1.5555::DECIMAL(18,4))')
printf 'union, precision 38:    %s\ncoalesce, precision 38: %s\n' "$wide" "$coalesce"
printf 'union, precision 18:    %s\nunion of their sums:    %s\n' "$narrow" "$sums"
[ "$wide $coalesce $narrow $sums" = "1.56 1.56 1.5555 1.56" ]
