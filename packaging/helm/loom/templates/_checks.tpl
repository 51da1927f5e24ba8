{{/* Refuses values that cannot work. */}}
{{- define "loom.checkValues" }}
{{- if lt (len .Values.zones) 3 }}
{{- fail "Set zones to three or more zones, such as {eu-west-1a,eu-west-1b,eu-west-1c}. With fewer, the loss of one would stop all writes." }}
{{- end }}
{{- $zones := dict }}
{{- range $zone := .Values.zones }}
{{- $set := include "loom.set" (list $ $zone) }}
{{- if gt (len $set) 52 }}
{{- fail (printf "%s has more than 52 characters, so Kubernetes could make no pod. Choose a shorter name for the release." $set) }}
{{- end }}
{{- if hasKey $zones $set }}
{{- fail (printf "The zones %s and %s would share the StatefulSet %s." (get $zones $set) $zone $set) }}
{{- end }}
{{- $_ := set $zones $set $zone }}
{{- end }}
{{- if and .Values.tls.clientSecret (not .Values.tls.serverSecret) }}
{{- fail "tls.clientSecret needs tls.serverSecret." }}
{{- end }}
{{- if not (or .Values.rootPasswordSecret .Values.tls.clientSecret .Values.allowAnonymous) }}
{{- fail "Any pod could read and change all keys. Set rootPasswordSecret to a Secret with the key password, or require client certificates with tls.clientSecret. To run without both, set allowAnonymous=true." }}
{{- end }}
{{- range list "allow-anonymous" "root-password" "name" "data-dir" "datacenter" "config-file" "initial-cluster" "form-with-standbys" "initial-cluster-token" "listen-peer-urls" "initial-advertise-peer-urls" "listen-metrics-urls" "peer-cert-file" "peer-key-file" "peer-trusted-ca-file" "restore-from" "restore-at" "replaces" "restore-bump-revision" }}
{{- if hasKey $.Values.settings . }}
{{- fail (printf "The chart sets %s itself. Remove it from settings." .) }}
{{- end }}
{{- end }}
{{- if and (gt (int .Values.membersPerZone) 1) (ne (dig "leave-on-stop" "true" .Values.settings | toString) "true") }}
{{- fail "Without leave-on-stop, an upgrade would stop the voters of all zones at once. Remove it from settings." }}
{{- end }}
{{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "app.kubernetes.io/managed-by" "loom/zone" }}
{{- if or (hasKey $.Values.labels .) (hasKey $.Values.podLabels .) }}
{{- fail (printf "The chart sets the label %s itself. Remove it from labels and podLabels." .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the next upgrade compares its values with. */}}
{{- define "loom.facts" -}}
loom/peer-secret: {{ include "loom.peerSecret" . | quote }}
loom/cluster-domain: {{ quote .Values.clusterDomain }}
loom/restore-from: {{ quote .Values.restoreFrom }}
{{- end }}

{{/* Refuses an upgrade that would stop the release, or empty it. Under helm template, lookup finds nothing. */}}
{{- define "loom.checkUpgrade" }}
{{- $name := include "loom.name" . }}
{{- with dig "metadata" "annotations" dict (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" $name)) }}
{{- $ready := 0 }}
{{- range $set := (lookup "apps/v1" "StatefulSet" $.Release.Namespace "").items }}
{{- if eq (dig "spec" "serviceName" "" $set) (printf "%s-peers" $name) }}
{{- $ready = add $ready (dig "status" "readyReplicas" 0 $set) }}
{{- $old := dig "spec" "selector" "matchLabels" "loom/zone" "" $set }}
{{- range $zone := $.Values.zones }}
{{- if and (ne $zone $old) (eq (include "loom.set" (list $ $zone)) $set.metadata.name) }}
{{- fail (printf "The zone %s was installed as %s, and a member cannot change its datacenter. Nothing was changed." $zone $old) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if ne (get . "loom/cluster-domain") $.Values.clusterDomain }}
{{- fail (printf "With another clusterDomain, the members would not find each other. Nothing was changed. Keep %s." (get . "loom/cluster-domain")) }}
{{- end }}
{{- include "loom.checkPeerSecret" (list $ (get . "loom/peer-secret")) }}
{{- if and $.Values.restoreFrom $ready }}
{{- fail "Members of this release are ready, and a restore replaces no data. Nothing was changed. If the restore is done, add --set restoreFrom=. To go back to a backup, install a new release." }}
{{- end }}
{{- if and (get . "loom/restore-from") (not $.Values.restoreFrom) (not $ready) (not (hasKey $.Values.settings "ignore-backups-of")) }}
{{- fail "No member is ready yet, so without restoreFrom they could form an empty cluster. Nothing was changed. Wait for the restore, or read the log of a pod." }}
{{- end }}
{{- end }}
{{- end }}

{{/* Pods with the new Secret must talk to those with the old one. Takes (list ROOT OLD-SECRET). */}}
{{- define "loom.checkPeerSecret" }}
{{- $old := last . }}
{{- $ := first . }}
{{- $new := include "loom.peerSecret" $ }}
{{- if ne (empty $old) (empty $new) }}
{{- fail "TLS between members cannot be switched on or off: restarted pods could not talk to the others. Nothing was changed. Keep tls.peerSecret and trustedNetwork as they were, or restore a backup into a new release." }}
{{- end }}
{{- if and $new (not $.Values.tls.peerSecret) (not (lookup "v1" "Secret" $.Release.Namespace $new)) }}
{{- fail (printf "The Secret %s is missing, and a new one would have another CA than the running pods. Nothing was changed. Keep tls.peerSecret as it was, or create the Secret again from: helm get manifest %s" $new $.Release.Name) }}
{{- end }}
{{- if ne $old $new }}
{{- $trusted := list }}
{{- range list $old $new }}
{{- $text := dig "data" "ca.crt" "" (lookup "v1" "Secret" $.Release.Namespace .) | b64dec | nospace }}
{{- $trusted = append $trusted (regexFindAll "[A-Za-z0-9+/=]{64,}" $text -1 | uniq | sortAlpha) }}
{{- end }}
{{- if or (empty (last $trusted)) (and (first $trusted) (ne (toJson (first $trusted)) (toJson (last $trusted)))) }}
{{- fail (printf "The Secret %s is missing, or its ca.crt differs from that of %s, so restarted pods might not talk to the others. Nothing was changed. First give both Secrets a ca.crt with both CAs." $new $old) }}
{{- end }}
{{- end }}
{{- end }}
