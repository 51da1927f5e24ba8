{{- $name := include "loom.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "loom.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
---
# For clients. It leads to the members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "loom.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  selector:
    {{- include "loom.selector" . | nindent 4 }}
    app.kubernetes.io/component: member
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# It gives each member its name. Members must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    {{- include "loom.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "loom.selector" . | nindent 4 }}
    app.kubernetes.io/component: member
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
# One budget for all zones: a drain takes one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "loom.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # Otherwise two pods that are not ready could never be evicted, and so never be moved to a working node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "loom.selector" . | nindent 6 }}
      app.kubernetes.io/component: member
---
# An application that takes this with envFrom is an observer.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-observer
  labels: {{- include "loom.labels" . | nindent 4 }}
data:
  {{- $seeds := list }}
  {{- range .Values.zones }}
  {{- $seeds = append $seeds (printf "%s://%s-0.%s:2380" (include "loom.peerScheme" $) (include "loom.set" (list $ .)) (include "loom.domain" $)) }}
  {{- end }}
  Loom__Seeds: {{ join "," $seeds | quote }}
  Loom__ClusterToken: {{ include "loom.token" . | quote }}
{{- if .Values.networkPolicy.enabled }}
{{- $own := dict "podSelector" (dict "matchLabels" (include "loom.selector" . | fromYaml)) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "loom.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "loom.selector" . | nindent 6 }}
      app.kubernetes.io/component: member
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2380}]
      from: {{ prepend .Values.networkPolicy.observers $own | toJson }}
    - ports: [{port: 2379}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ prepend . $own | toJson }}
      {{- end }}
    - ports: [{port: 2381}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- merge (dict) .Values.serviceMonitor.labels (include "loom.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "loom.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - {port: metrics, path: /metrics}
{{- end }}
