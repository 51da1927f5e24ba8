{{- if .Values.restoreFrom }}
{{- $secrets := dict "backup" .Values.backups.keySecret }}
{{- range $zone := .Values.zones }}
{{- range $i := until (int $.Values.membersPerZone) }}
{{- $pod := printf "%s-%s-%d" (include "loom.name" $) $zone $i }}
---
# The claim that the StatefulSet would make. It stays when restoreFrom is cleared.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  labels: {{- include "loom.labels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "loom.claim" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $pod }}-restore
  labels: {{- include "loom.labels" $ | nindent 4 }}
spec:
  template:
    metadata:
      labels:
        {{- include "loom.selector" $ | nindent 8 }}
        app.kubernetes.io/component: restore
    spec:
      {{- include "loom.pod" $ | nindent 6 }}
      restartPolicy: Never
      affinity: {{- include "loom.inZone" (list $ $zone) | nindent 8 }}
      containers:
        - name: restore
          {{- include "loom.container" $ | nindent 10 }}
          args:
            - backup
            - restore
            - {{ quote $.Values.restoreFrom }}
            - --name={{ $pod }}
            - --data-dir=/var/lib/loom/data
            - --bump-revision={{ int64 $.Values.restoreBumpRevision }}
            - --initial-cluster={{ include "loom.members" (list $ (include "loom.wanted" $)) }}
            - --initial-cluster-token={{ include "loom.token" $ }}
            {{- with get $.Values.settings "placement-goal" }}
            - --placement-goal={{ . }}
            {{- end }}
            {{- if $.Values.backups.keySecret }}
            - --backup-key-file=/run/loom/backup/backup.key
            {{- end }}
          env: {{ toJson $.Values.env }}
          {{- include "loom.backupCredentials" $ | nindent 10 }}
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/loom}
            {{- include "loom.secretMounts" $secrets | nindent 12 }}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $pod }}}}
        {{- include "loom.secretVolumes" $secrets | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}
