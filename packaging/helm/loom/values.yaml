# docs/operate/helm.md explains these values.

image:
  # Required: where you have pushed the image of packaging/oci/build.
  repository: ""
  # By default the chart's appVersion.
  tag: ""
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

# Each Secret has tls.crt, tls.key and ca.crt, as cert-manager makes them.
tls:
  # The members' certificate for each other. Without it, each pod that reaches port 2380 can pose as a member.
  peerSecret: ""
  # The members' certificate for clients.
  serverSecret: ""
  # A client certificate for the chart's Job and for kubectl exec. With it, every client needs a certificate of serverSecret's CA.
  clientSecret: ""

# Once users are enabled: a Secret with root's password under the key "password". The chart's Job changes members with it.
rootPasswordSecret: ""

backups:
  # s3://BUCKET/PREFIX. The first member of each zone writes there. Empty: no backups.
  url: ""
  schedule: 6h
  keep: 7
  keepDays: 0
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION.
  credentialsSecret: ""
  # A Secret with the file of loom backup key under the key "backup.key". Empty: backups are not encrypted.
  keySecret: ""

# For a new release only: s3://BUCKET/PREFIX/NAME. Jobs then fill the volumes from this backup, and no member runs.
restoreFrom: ""
# If a cluster restored from the same backup has served, give a larger number: 2000000000, then 3000000000.
restoreBumpRevision: 1000000000

serviceAccount:
  # For example a role for S3: {eks.amazonaws.com/role-arn: ...}
  annotations: {}

serviceMonitor:
  # Needs the Prometheus operator.
  enabled: false
  labels: {}

nodeSelector: {}
tolerations: []
podAnnotations: {}
priorityClassName: ""
clusterDomain: cluster.local
# "[::]" where pods have only IPv6.
listenAddress: 0.0.0.0
