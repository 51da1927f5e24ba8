"""A base image of the few Debian packages that the native node needs, taken from this machine.

The SDK reads a base only from a registry, so `served` plays one on 127.0.0.1, for reading only.
"""
import contextlib
import gzip
import hashlib
import http.server
import io
import json
import os
import subprocess
import sys
import tarfile
import threading

NAME = "loom-base:debian"
PACKAGES = ["libc6", "libgcc-s1", "libssl3"]
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
OWN_FILES = {
    "etc/passwd": "root:x:0:0::/root:/sbin/nologin\napp:x:1654:1654::/app:/sbin/nologin\n",
    "etc/group": "root:x:0:\napp:x:1654:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}


def dpkg(*arguments):
    try:
        return subprocess.run(["dpkg-query", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout
    except (OSError, subprocess.CalledProcessError):
        sys.exit(f"error: this base needs Debian 12 for amd64 with {', '.join(PACKAGES)}. Name another one with --base")


def layer():
    """The tar file of the base. Times and owners are fixed, so the same packages give the same bytes."""
    files = {path: text.encode() for path, text in OWN_FILES.items()}
    links = {"lib": "usr/lib", "lib64": "usr/lib64"}
    copied = ["/etc/os-release", "/etc/debian_version", "/etc/ssl/certs/ca-certificates.crt"]
    for package in PACKAGES:
        # Scanners look here for the versions, as in "distroless" images.
        files[f"var/lib/dpkg/status.d/{package}"] = dpkg("--status", f"{package}:amd64").encode()
        copied.append(f"/usr/share/doc/{package}/copyright")
        for path in dpkg("--listfiles", f"{package}:amd64").splitlines():
            if ".so" in os.path.basename(path) and "/gconv/" not in path and "/etc/" not in path:
                copied.append(path)
    links["usr/lib/ssl/cert.pem"] = "/etc/ssl/certs/ca-certificates.crt"
    for path in filter(os.path.isfile, copied):
        name = ("usr" + path) if path.startswith("/lib") else path[1:]
        if ".so" in name and os.path.islink(path):
            links[name] = os.readlink(path)
        else:
            with open(path, "rb") as file:
                files[name] = file.read()

    folders = {"tmp"} | {name[:end] for name in [*files, *links] for end, c in enumerate(name) if c == "/"}
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name in sorted([*folders, *files, *links]):
            entry = tarfile.TarInfo(name)
            if name in folders:
                entry.type, entry.mode = tarfile.DIRTYPE, 0o1777 if name == "tmp" else 0o755
            elif name in links:
                entry.type, entry.linkname = tarfile.SYMTYPE, links[name]
            else:
                entry.size, entry.mode = len(files[name]), 0o755 if ".so" in name else 0o644
            tar.addfile(entry, io.BytesIO(files.get(name, b"")))
    return packed.getvalue()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def described(kind, data):
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(data), "size": len(data)}


def pages():
    """What a registry answers for this image: path -> (type, bytes)."""
    tar = layer()
    compressed = gzip.compress(tar, compresslevel=6, mtime=0)
    config = {
        "architecture": "amd64",
        "os": "linux",
        # The SDK cannot declare a volume, but keeps those of the base.
        "config": {"Volumes": {"/app/loom-data": {}}, "StopSignal": "SIGTERM"},
        "rootfs": {"type": "layers", "diff_ids": [digest(tar)]},
        "history": [{"created": "1970-01-01T00:00:00Z", "created_by": "Debian's " + ", ".join(PACKAGES)}],
    }
    config = json.dumps(config).encode()
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": described("config.v1+json", config),
        "layers": [described("layer.v1.tar+gzip", compressed)],
    }
    repository, tag = NAME.split(":")
    return {
        "/v2/": ("application/json", b"{}"),
        f"/v2/{repository}/manifests/{tag}": (MANIFEST, json.dumps(manifest).encode()),
        **{f"/v2/{repository}/blobs/{digest(b)}": ("application/octet-stream", b) for b in (config, compressed)},
    }


@contextlib.contextmanager
def served():
    """Serves the base until the block ends. Gives the registry's host:port."""
    known = pages()

    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = 60

        def handle(self):
            # The SDK tries TLS first, and falls back when that connection is closed.
            if self.rfile.peek(1).startswith(b"G"):
                super().handle()

        def do_GET(self):
            if self.path not in known:
                return self.send_error(404)
            kind, data = known[self.path]
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(data)))
            self.send_header("Docker-Content-Digest", digest(data))
            self.end_headers()
            self.wfile.write(data)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"localhost:{server.server_port}"
        finally:
            server.shutdown()
