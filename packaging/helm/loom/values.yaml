# docs/operate/helm.md explains these values.

image:
  # Required: where you have pushed the image of packaging/oci/build.
  repository: ""
  # By default the chart's appVersion.
  tag: ""
  # sha256:… It wins over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Required: three or more zones, such as [eu-west-1a, eu-west-1b, eu-west-1c]. Each is a datacenter with one voter.
zones: []
# The label of a node that names its zone. Empty: pods run on any node, for a trial without zones.
zoneLabel: topology.kubernetes.io/zone
# One member of each zone votes, and the others are standbys. With 1, you restart the pods yourself after an upgrade.
membersPerZone: 2

volume:
  # Kubernetes refuses to change these two later.
  size: 10Gi
  # Empty: the default class. It needs volumeBindingMode WaitForFirstConsumer, so that a volume is made in its pod's zone.
  storageClass: ""

resources:
  requests:
    cpu: 500m
    memory: 1Gi

# More flags of loom serve without their dashes, such as {auto-compaction-retention: 1h}.
settings: {}
# More variables for the members, in the form of a container's env.
env: []
# More volumes for the members, such as a private CA for S3, or the certificates of an etcd that is imported.
extraVolumes: []
extraVolumeMounts: []
# The most that the members' /tmp may hold. An import keeps etcd's snapshot there.
tmpSize: 10Gi

# With true and no tls.peerSecret, the members use no TLS, and each pod that reaches port 2380 can read and change all keys.
# This cannot be switched later.
trustedNetwork: false

# Each Secret has tls.crt, tls.key and ca.crt, as cert-manager makes them.
tls:
  # The members' certificate for each other. Empty: the chart makes one. Set it if you use helm template or Argo CD.
  peerSecret: ""
  # The members' certificate for clients.
  serverSecret: ""
  # A client certificate for the chart's Job and for kubectl exec. With it, every client needs a certificate of serverSecret's CA.
  clientSecret: ""

# Required: this, tls.clientSecret or allowAnonymous.
# A Secret with root's password under the key "password". The members enable users with it, and the chart's Job logs in with it.
rootPasswordSecret: ""
# With true and neither of those Secrets, each pod that reaches port 2379 can read and change all keys.
allowAnonymous: false

backups:
  # s3://BUCKET/PREFIX. One member at a time writes the archive there. Empty: no backups.
  url: ""
  keepDays: 7
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION.
  credentialsSecret: ""
  # A Secret with the file of loom backup key under the key "backup.key". Empty: backups are not encrypted.
  keySecret: ""

# The URL of an archive or a backup. Members with empty volumes restore it when they start. Clear it once they are ready.
restoreFrom: ""
# The id of the lost cluster that the restored one replaces. Empty: the restored cluster is a copy.
replaces: ""
# The time to restore, such as "2030-01-04T14:05:00Z". Empty: the newest state. A copy of an archive needs a time.
restoreAt: ""
# If a cluster restored from the same backup has served, give a larger number: 2000000000, then 3000000000.
restoreBumpRevision: 1000000000

serviceAccount:
  # For example a role for S3: {eks.amazonaws.com/role-arn: ...}
  annotations: {}

serviceMonitor:
  # Needs the Prometheus operator.
  enabled: false
  labels: {}

service:
  annotations: {}

networkPolicy:
  # With it, only members and observers reach port 2380. The lists have the form of a NetworkPolicy's "from".
  enabled: false
  observers: []
  # For port 2379 and port 2381. Empty: all may connect.
  clients: []
  metrics: []

# Both fit the Pod Security Standard "restricted". Where the platform chooses the user, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# For all objects and pods.
labels: {}
podLabels: {}
# For the members. The chart adds the zone to each required term of nodes. A podAntiAffinity replaces the chart's own.
affinity: {}
nodeSelector: {}
tolerations: []
podAnnotations: {}
priorityClassName: ""
clusterDomain: cluster.local
# "[::]" where pods have only IPv6.
listenAddress: 0.0.0.0
