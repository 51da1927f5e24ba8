{{- $name := include "loom.name" . }}
{{- $tls := .Values.tls }}
{{- if lt (len .Values.zones) 3 }}
{{- fail "Set zones to three or more zones, such as {eu-west-1a,eu-west-1b,eu-west-1c}. With fewer, the loss of one would stop all writes." }}
{{- end }}
{{- if and $tls.clientSecret (not $tls.serverSecret) }}
{{- fail "tls.clientSecret needs tls.serverSecret." }}
{{- end }}
{{- range list "name" "data-dir" "datacenter" "config-file" "initial-cluster" "form-with-standbys" "initial-cluster-token" }}
{{- if hasKey $.Values.settings . }}
{{- fail (printf "The chart sets %s itself. Remove it from settings." .) }}
{{- end }}
{{- end }}
{{- if not .Values.restoreFrom }}
{{- range $job := (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- $labels := dig "spec" "template" "metadata" "labels" dict $job }}
{{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "app.kubernetes.io/component") "restore") (not (dig "status" "succeeded" 0 $job)) }}
{{- fail (printf "The Job %s has not restored its volume, so the members could form an empty cluster. Nothing was changed. Wait for it, or read its log and install again." $job.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- $sizes := include "loom.sizes" . }}
{{- $secrets := dict "peer" $tls.peerSecret "server" $tls.serverSecret "client" $tls.clientSecret "backup" .Values.backups.keySecret }}
# One file for each pod. The list of members is here and not in the pods' template, so scaling restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: {{- include "loom.labels" . | nindent 4 }}
data:
  {{- range $zone, $size := fromJson $sizes }}
  {{- range $i := until (int $size) }}
  {{ $name }}-{{ $zone }}-{{ $i }}.yaml: |
    initial-cluster: {{ include "loom.members" (list $ $sizes) | quote }}
    {{- if and $.Values.backups.url (eq $i 0) }}
    backup-url: {{ quote $.Values.backups.url }}
    backup-schedule: {{ quote $.Values.backups.schedule }}
    backup-keep: {{ int $.Values.backups.keep }}
    backup-keep-days: {{ int $.Values.backups.keepDays }}
    {{- if $.Values.backups.keySecret }}
    backup-key-file: /run/loom/backup/backup.key
    {{- end }}
    {{- end }}
  {{- end }}
  {{- end }}
{{- range $zone, $size := fromJson $sizes }}
{{- if gt (len (printf "%s-%s" $name $zone)) 52 }}
{{- fail (printf "%s-%s has more than 52 characters, so Kubernetes could make no pod. Choose a shorter name for the release." $name $zone) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $zone }}
  labels: {{- include "loom.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ if $.Values.restoreFrom }}0{{ else }}{{ int $size }}{{ end }}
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
        {{- include "loom.selector" $ | nindent 8 }}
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
      affinity:
        {{- include "loom.inZone" (list $ $zone) | nindent 8 }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "loom.selector" $ | nindent 20 }}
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
            {{- if $tls.peerSecret }}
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
            # For kubectl exec.
            - {name: LOOM_ENDPOINTS, value: "{{ include "loom.clientScheme" $ }}://$(POD_NAME).{{ include "loom.domain" $ }}:2379"}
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
            {{- include "loom.secretMounts" $secrets | nindent 12 }}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        {{- include "loom.secretVolumes" $secrets | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "loom.claim" $ | nindent 8 }}
{{- end }}
