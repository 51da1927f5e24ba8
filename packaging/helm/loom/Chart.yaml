apiVersion: v2
name: loom
description: Loom, a replicated state store that speaks the etcd v3 API. Each zone is a datacenter.
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.27.0-0"
