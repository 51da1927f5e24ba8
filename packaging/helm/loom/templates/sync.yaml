{{- define "loom.syncPod" -}}
{{- $secrets := dict "client" .Values.tls.clientSecret -}}
{{ include "loom.pod" . }}
restartPolicy: OnFailure
containers:
  - name: sync
    {{- include "loom.container" . | nindent 4 }}
    args: [member, sync, {{ include "loom.members" (list . (include "loom.wanted" .)) | quote }}, --timeout=30s]
    env:
      - {name: LOOM_ENDPOINTS, value: {{ include "loom.endpoint" . | quote }}}
      {{- include "loom.clientTls" . | nindent 6 }}
      {{- with .Values.rootPasswordSecret }}
      - {name: LOOM_USER, value: root}
      - {name: LOOM_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
      {{- end }}
    resources: {requests: {cpu: 10m, memory: 64Mi}}
    volumeMounts:
      {{- include "loom.secretMounts" (merge (dict "server" .Values.tls.serverSecret) $secrets) | nindent 6 }}
volumes:
  {{- with .Values.tls.serverSecret }}
  - {name: server, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
  {{- end }}
  {{- include "loom.secretVolumes" $secrets | nindent 2 }}
{{- end }}
{{/* A Job cannot be changed, so another list needs another name. */}}
{{- define "loom.syncName" -}}
{{ include "loom.name" . | trunc 48 }}-sync-{{ print (include "loom.syncPod" .) (include "loom.podLabels" .) | sha256sum | trunc 8 }}
{{- end }}
# It adds and removes members after a change of membersPerZone, and fails until the cluster has a quorum.
# It is no hook: helm --wait runs hooks when all pods are ready, and a new pod is ready only after this.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "loom.syncName" . }}
  labels: {{- include "loom.labels" . | nindent 4 }}
spec:
  backoffLimit: 1000
  template:
    metadata:
      labels:
        {{- include "loom.podLabels" . | nindent 8 }}
        app.kubernetes.io/component: sync
    spec: {{- include "loom.syncPod" . | nindent 6 }}
