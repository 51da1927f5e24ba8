#!/usr/bin/env bash
# DocFX 2.81.0, template "modern": a search finds nothing if one of its words is a common one, such as "to".
#
# A page with the title "Time to live" is found by "time live", and not by "time to live". The search box marks each
# word as required, while the index leaves common English words out, so no page can ever have them all.
#
# This script asks the site's own search worker, with the query in the form that the search box sends.
# Needs the .NET SDK 11, NuGet, Python 3 and Chromium. Exit code 0: the behaviour is as described here. It takes a minute.
set -eu
work="$(mktemp -d)"
trap 'kill $server 2>/dev/null; wait; rm -rf "$work" 2>/dev/null || true' EXIT
server=""
cd "$work"
dotnet tool install docfx --version 2.81.0 --tool-path tools >/dev/null
printf '# Time to live\n\nA key expires.\n' >index.md
cat >docfx.json <<'X'
{ "build": { "content": [{ "files": ["index.md"] }], "output": "site", "template": ["default", "modern"],
  "globalMetadata": { "_enableSearch": true } } }
X
DOTNET_ROLL_FORWARD=Major tools/docfx build --logLevel error >/dev/null
grep -qF 'map(t=>"+"+t)' site/public/search.min.js

cat >site/ask.html <<'X'
<script>
  const queries = ["+time +live", "+time +to +live"], counts = [];
  const worker = new Worker("public/search-worker.min.js", { type: "module" });
  worker.onmessage = ({ data }) => {
    if (data.e === "query-ready") counts.push(data.d.length);
    if (counts.length < queries.length) worker.postMessage({ q: queries[counts.length] });
    else fetch("/found/" + counts.join("/"));
  };
  worker.postMessage({ init: {} });
</script>
X
python3 -u -m http.server 0 --bind 127.0.0.1 --directory site >server.log 2>&1 &
server=$!
await() { for _ in $(seq 600); do grep -oE "$1" server.log && return; sleep 0.1; done; false; }
port="$(await 'port [0-9]+' | cut -d' ' -f2)"
chromium --headless --no-sandbox --no-proxy-server --user-data-dir="$work/profile" --remote-debugging-port=0 "http://127.0.0.1:$port/ask.html" >/dev/null 2>&1 &
server="$server $!"
found="$(await 'found/[0-9]+/[0-9]+')"
echo "DocFX 2.81.0: \"time live\" finds $(echo "$found" | cut -d/ -f2) page, and \"time to live\" finds $(echo "$found" | cut -d/ -f3)"
[ "$found" = found/1/0 ]
