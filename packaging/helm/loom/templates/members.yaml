{{- $name := include "loom.name" . }}
{{- $tls := .Values.tls }}
{{- include "loom.checkValues" . }}
{{- include "loom.checkUpgrade" . }}
{{- $sizes := include "loom.sizes" . }}
{{- $secrets := dict "peer" (include "loom.peerSecret" .) "server" $tls.serverSecret "client" $tls.clientSecret "backup" .Values.backups.keySecret }}
# One file for each pod. The list of members is here and not in the pods' template, so scaling restarts no pod.
# The same holds for restoreFrom.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: {{- include "loom.labels" . | nindent 4 }}
  annotations: {{- include "loom.facts" . | nindent 4 }}
data:
  {{- range $zone, $size := fromJson $sizes }}
  {{- range $i := until (int $size) }}
  {{ include "loom.set" (list $ $zone) }}-{{ $i }}.yaml: |
    initial-cluster: {{ include "loom.members" (list $ $sizes) | quote }}
    {{- if $.Values.backups.url }}
    {{- /* Each member may get a vote. So each knows the place, and forms no empty cluster beside old backups. */}}
    backup-url: {{ quote $.Values.backups.url }}
    backup-keep-days: {{ int $.Values.backups.keepDays }}
    {{- end }}
    {{- with $.Values.restoreFrom }}
    restore-from: {{ quote . }}
    restore-bump-revision: {{ int64 $.Values.restoreBumpRevision }}
    {{- with $.Values.restoreAt }}
    restore-at: {{ quote . }}
    {{- end }}
    {{- with $.Values.replaces }}
    replaces: {{ quote . }}
    {{- end }}
    {{- end }}
    {{- if and $.Values.backups.keySecret (or $.Values.backups.url $.Values.restoreFrom) }}
    backup-key-file: /run/loom/backup/backup.key
    {{- end }}
  {{- end }}
  {{- end }}
{{- range $zone, $size := fromJson $sizes }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "loom.set" (list $ $zone) }}
  labels: {{- include "loom.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ int $size }}
  # A member is ready only with a quorum, so none may wait for another.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  # All zones roll at once. That keeps the quorum only where a voter can give its vote to a standby.
  updateStrategy:
    type: {{ if gt (int $.Values.membersPerZone) 1 }}RollingUpdate{{ else }}OnDelete{{ end }}
    {{- if eq (int $.Values.membersPerZone) 1 }}
    rollingUpdate: null
    {{- end }}
  selector:
    matchLabels:
      {{- include "loom.selector" $ | nindent 6 }}
      app.kubernetes.io/component: member
      loom/zone: {{ quote $zone }}
  template:
    metadata:
      labels:
        {{- include "loom.podLabels" $ | nindent 8 }}
        app.kubernetes.io/component: member
        loom/zone: {{ quote $zone }}
      annotations:
        # A member reads its file only when it starts.
        loom/backups: {{ toJson $.Values.backups | sha256sum | quote }}
        {{- with $.Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "loom.pod" $ | nindent 6 }}
      affinity: {{ include "loom.affinity" (list $ $zone) }}
      containers:
        - name: loom
          {{- include "loom.container" $ | nindent 10 }}
          args:
            - serve
            - --name=$(POD_NAME)
            - --config-file=/run/loom/members/$(POD_NAME).yaml
            # Below the mount point, so that a damaged directory can be renamed.
            - --data-dir=/var/lib/loom/data
            - --initial-cluster-token={{ include "loom.token" $ }}
            # Emptied voters form no new cluster while a standby may still have the data.
            - --form-with-standbys=true
            - --listen-peer-urls={{ include "loom.peerScheme" $ }}://{{ $.Values.listenAddress }}:2380
            - --listen-client-urls={{ include "loom.clientScheme" $ }}://{{ $.Values.listenAddress }}:2379
            - --advertise-client-urls={{ include "loom.clientScheme" $ }}://$(POD_NAME).{{ include "loom.domain" $ }}:2379
            - --listen-metrics-urls=http://{{ $.Values.listenAddress }}:2381
            {{- if or $.Values.allowAnonymous (not $secrets.peer) }}
            - --allow-anonymous=true
            {{- end }}
            {{- if $secrets.peer }}
            - --peer-cert-file=/run/loom/peer/tls.crt
            - --peer-key-file=/run/loom/peer/tls.key
            - --peer-trusted-ca-file=/run/loom/peer/ca.crt
            - --peer-client-cert-auth=true
            {{- end }}
            {{- if $tls.serverSecret }}
            - --cert-file=/run/loom/server/tls.crt
            - --key-file=/run/loom/server/tls.key
            {{- end }}
            {{- if $tls.clientSecret }}
            - --trusted-ca-file=/run/loom/server/ca.crt
            - --client-cert-auth=true
            {{- end }}
            {{- /* The chart's list says who is a member, so a pod that is down for a day keeps its place. */}}
            {{- $settings := mergeOverwrite (dict "leave-on-stop" "true" "autopilot-removal-delay" "0") $.Values.settings }}
            {{- range $flag, $value := $settings }}
            {{- /* Helm reads numbers as floats, and would print a large one with an exponent. */}}
            - {{ printf "--%s=%v" $flag (ternary (toJson $value) $value (kindIs "float64" $value)) | quote }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- with $.Values.rootPasswordSecret }}
            - {name: LOOM_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
            # For kubectl exec.
            {{- with $.Values.rootPasswordSecret }}
            - {name: LOOM_USER, value: root}
            - {name: LOOM_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
            - {name: LOOM_ENDPOINTS, value: "{{ include "loom.clientScheme" $ }}://$(POD_NAME).{{ include "loom.domain" $ }}:2379"}
            - {name: XDG_CONFIG_HOME, value: /tmp/config}
            {{- include "loom.clientTls" $ | nindent 12 }}
            {{- range $.Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- include "loom.backupCredentials" $ | nindent 10 }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # /livez responds while the member loads its state, and without a quorum.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/loom}
            - {name: members, mountPath: /run/loom/members, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- include "loom.secretMounts" $secrets | nindent 12 }}
            {{- range $.Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        - {name: tmp, emptyDir: {sizeLimit: {{ quote $.Values.tmpSize }}}}
        {{- include "loom.secretVolumes" $secrets | nindent 8 }}
        {{- range $.Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "loom.claim" $ | nindent 8 }}
{{- end }}
