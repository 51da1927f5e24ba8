{{/* The alert rules find a cluster by "loom" in the name of its Service. */}}
{{- define "loom.name" -}}
{{ .Release.Name }}{{ if not (contains "loom" .Release.Name) }}-loom{{ end }}
{{- end }}

{{- define "loom.selector" -}}
app.kubernetes.io/name: loom
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "loom.labels" -}}
{{ include "loom.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "loom.podLabels" -}}
{{ include "loom.selector" . }}
{{- with merge (dict) .Values.podLabels .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The name of a zone's StatefulSet. A zone may have characters that DNS lacks. Takes (list ROOT ZONE). */}}
{{- define "loom.set" -}}
{{ include "loom.name" (first .) }}-{{ last . | lower | replace "_" "-" | replace "." "-" }}
{{- end }}

{{- define "loom.image" -}}
{{ required "Set image.repository to where you have pushed Loom's image." .Values.image.repository }}
{{- with .Values.image.digest }}@{{ . }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* A pod's name in DNS is its own name, a dot, and this. */}}
{{- define "loom.domain" -}}
{{ include "loom.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The Secret for TLS between members: the given one, or the chart's own. It is empty if they use no TLS. */}}
{{- define "loom.peerSecret" -}}
{{ .Values.tls.peerSecret | default (ternary "" (printf "%s-peer-tls" (include "loom.name" .)) .Values.trustedNetwork) }}
{{- end }}

{{- define "loom.peerScheme" }}http{{ if include "loom.peerSecret" . }}s{{ end }}{{ end }}

{{- define "loom.clientScheme" }}http{{ if .Values.tls.serverSecret }}s{{ end }}{{ end }}

{{- define "loom.endpoint" -}}
{{ include "loom.clientScheme" . }}://{{ include "loom.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:2379
{{- end }}

{{- define "loom.token" }}{{ .Release.Namespace }}.{{ include "loom.name" . }}{{ end }}

{{/* The number of members in each zone that the values ask for, as JSON. */}}
{{- define "loom.wanted" -}}
{{- $sizes := dict }}
{{- range .Values.zones }}
{{- $_ := set $sizes . (int $.Values.membersPerZone) }}
{{- end }}
{{- toJson $sizes }}
{{- end }}

{{/*
The number of pods in each zone, as JSON. A pod may have a vote, or the last copy of a write.
So it stays until the Job has removed it from the cluster. Under helm template, lookup finds nothing.
*/}}
{{- define "loom.sizes" -}}
{{- $sizes := include "loom.wanted" . | fromJson }}
{{- if not (dig "status" "succeeded" 0 (lookup "batch/v1" "Job" .Release.Namespace (include "loom.syncName" .))) }}
{{- range $set := (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $zone := dig "spec" "selector" "matchLabels" "loom/zone" "" $set }}
{{- if and (eq $set.metadata.name (include "loom.set" (list $ $zone))) (gt (int $set.spec.replicas) (int (get $sizes $zone))) }}
{{- $_ := set $sizes $zone (int $set.spec.replicas) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $sizes }}
{{- end }}

{{/* Members as --initial-cluster takes them. Takes (list ROOT SIZES), with the JSON of one of the two above. */}}
{{- define "loom.members" -}}
{{- $sizes := last . | fromJson }}
{{- $ := first . }}
{{- $entries := list }}
{{- range $zone, $size := $sizes }}
{{- range $i := until (int $size) }}
{{- $pod := printf "%s-%d" (include "loom.set" (list $ $zone)) $i }}
{{- $role := ternary "" "/standby" (eq $i 0) }}
{{- $entries = append $entries (printf "%s@%s%s=%s://%s.%s:2380" $pod $zone $role (include "loom.peerScheme" $) $pod (include "loom.domain" $)) }}
{{- end }}
{{- end }}
{{- join "," $entries }}
{{- end }}

{{/* What all pods share. */}}
{{- define "loom.pod" -}}
serviceAccountName: {{ include "loom.name" . }}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end }}

{{- define "loom.container" -}}
image: {{ include "loom.image" . | quote }}
terminationMessagePolicy: FallbackToLogsOnError
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson .Values.securityContext }}
{{- end }}

{{/* The affinity of a member, as JSON. Terms of nodes are alternatives, so each must name the zone. Takes (list ROOT ZONE). */}}
{{- define "loom.affinity" -}}
{{- $zone := last . }}
{{- $ := first . }}
{{- $affinity := deepCopy $.Values.affinity }}
{{- if $.Values.zoneLabel }}
{{- $nodes := $affinity.nodeAffinity | default dict }}
{{- $terms := dig "requiredDuringSchedulingIgnoredDuringExecution" "nodeSelectorTerms" list $nodes | default (list dict) }}
{{- range $term := $terms }}
{{- $_ := set $term "matchExpressions" (append ($term.matchExpressions | default list) (dict "key" $.Values.zoneLabel "operator" "In" "values" (list $zone))) }}
{{- end }}
{{- $_ := set $affinity "nodeAffinity" (set $nodes "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms)) }}
{{- end }}
{{- if not $affinity.podAntiAffinity }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "loom.selector" $ | fromYaml)) }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{- define "loom.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ quote .Values.volume.size }}}}
{{- with .Values.volume.storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* These two take a dict from the name of a folder in /run/loom to its Secret, which may be empty. */}}
{{- define "loom.secretVolumes" -}}
{{- range $folder, $secret := . }}
{{- if $secret }}
- {name: {{ $folder }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}}
{{- end }}
{{- end }}
{{- end }}

{{- define "loom.secretMounts" -}}
{{- range $folder, $secret := . }}
{{- if $secret }}
- {name: {{ $folder }}, mountPath: /run/loom/{{ $folder }}, readOnly: true}
{{- end }}
{{- end }}
{{- end }}

{{/* The variables with which a command of loom calls a member over TLS. */}}
{{- define "loom.clientTls" -}}
{{- if .Values.tls.serverSecret }}
- {name: LOOM_CACERT, value: /run/loom/server/ca.crt}
{{- end }}
{{- if .Values.tls.clientSecret }}
- {name: LOOM_CERT, value: /run/loom/client/tls.crt}
- {name: LOOM_KEY, value: /run/loom/client/tls.key}
{{- end }}
{{- end }}

{{- define "loom.backupCredentials" -}}
envFrom: [{{ with .Values.backups.credentialsSecret }}{secretRef: {name: {{ quote . }}}}{{ end }}]
{{- end }}
