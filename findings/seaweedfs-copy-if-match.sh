#!/usr/bin/env bash
# SeaweedFS 4.18: UploadPartCopy with x-amz-copy-source-if-match responds 412 although the ETag matches, if the source
# was made by a multipart upload. GET with If-Match takes the same ETag, and the copy works for a source from one PUT.
# So a program cannot make sure that it copies the large object that it has just checked.
#
# Needs micromamba and curl. Exit code 0: the behaviour is as described here. It takes under two minutes.
set -eu
work="$(mktemp -d)"
trap 'kill -9 $(jobs -p) 2>/dev/null; wait 2>/dev/null; rm -rf "$work"' EXIT
cd "$work" && mkdir data
micromamba create -y -q -p "$work/env" -c conda-forge seaweedfs=4.18 >/dev/null
env/bin/weed version | head -1 | grep ' 4\.18'
echo '{"identities": [{"name": "anonymous", "actions": ["Admin", "Read", "Write", "List"]}]}' >users.json
env/bin/weed server -dir=data -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.port=42533 -volume.port=42534 -filer.port=42535 \
    -s3 -s3.config=users.json -s3.port=42536 -s3.port.iceberg=0 -master.volumeSizeLimitMB=64 >log 2>&1 &

url=http://127.0.0.1:42536/bucket
s3() { curl -sS --noproxy '*' "$@"; }
begin() { s3 -X POST "$url/$1?uploads" | sed -n 's|.*<UploadId>\(.*\)</UploadId>.*|\1|p'; }
etag() { s3 -I "$url/$1" | sed -n 's/^etag: \(.*\)\r/\1/Ip'; }
status() { s3 -o /dev/null -w '%{http_code}' "$@"; }
copy() {
    status -X PUT -H "x-amz-copy-source: /bucket/$1" -H "x-amz-copy-source-if-match: $(etag "$1")" \
        "$url/copy?partNumber=1&uploadId=$(begin copy)"
}
for _ in $(seq 90); do
    s3 -o /dev/null -X PUT "$url" 2>/dev/null && [ "$(status -X PUT -d text "$url/single")" = 200 ] && break || sleep 1
done

upload=$(begin parts)
part=$(s3 -i -X PUT -d text "$url/parts?partNumber=1&uploadId=$upload" | sed -n 's/^etag: \(.*\)\r/\1/Ip')
s3 -o /dev/null -X POST -H 'Content-Type: application/xml' "$url/parts?uploadId=$upload" \
    -d "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>$part</ETag></Part></CompleteMultipartUpload>"
read=$(status -H "If-Match: $(etag parts)" "$url/parts") single=$(copy single) parts=$(copy parts)
printf 'GET of the multipart object: %s\ncopy of the single object:   %s\ncopy of the multipart one:   %s\n' "$read" "$single" "$parts"
[ "$read $single $parts" = "200 200 412" ]
