# The settings of loom.service. Each key is a flag of `loom serve`: man loom-serve lists them all.
# After a change: systemctl restart loom

# The service may write below /var/lib/loom only. For another place, add ReadWritePaths= with `systemctl edit loom`.
data-dir: /var/lib/loom/data

# Without users or client certificates, any program that reaches this address can read and change all keys.
listen-client-urls: http://127.0.0.1:2379

# For a cluster, set these two BEFORE the first start. Without them, the first start forms a cluster of one.
# Each member has its own name, and all have the same list: name@datacenter=url.
#name: east1
#initial-cluster:
#  - east1@east=http://10.0.1.1:2380
#  - west1@west=http://10.0.2.1:2380
#  - south1@south=http://10.0.3.1:2380

# By default Loom keeps a day of history.
#auto-compaction-retention: 168h

# TLS, with https:// in the URLs. The group loom must be able to read these files.
# Either name this member's folder of `loom certs init`:
#certs: /etc/loom/certs
# Or name your own files. The members need a CA of their own: with the clients' CA, each client could pose as a member.
#cert-file: /etc/loom/server.crt
#key-file: /etc/loom/server.key
#client-cert-auth: true
#trusted-ca-file: /etc/loom/ca.crt
#peer-cert-file: /etc/loom/peer.crt
#peer-key-file: /etc/loom/peer.key
#peer-client-cert-auth: true
#peer-trusted-ca-file: /etc/loom/peer-ca.crt
