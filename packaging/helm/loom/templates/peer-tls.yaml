{{- if not (or .Values.tls.peerSecret .Values.trustedNetwork) }}
{{- $name := include "loom.peerSecret" . }}
# The certificates of members and observers, made at the first install. The key of their CA is not kept.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "loom.labels" . | nindent 4 }}
# Under helm template, lookup finds nothing, and each run makes another CA. Applying that must fail, and not cut running
# members off from each other.
immutable: true
data:
  {{- with (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $days := 3650 }}
  {{- $ca := genCA "loom peers" $days }}
  {{- $member := genSignedCert "loom member" nil (list (printf "*.%s" (include "loom.domain" .))) $days $ca }}
  {{- $observer := genSignedCert "loom observer" nil (list "loom-observer") $days $ca }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $member.Cert }}
  tls.key: {{ b64enc $member.Key }}
  observer.crt: {{ b64enc $observer.Cert }}
  observer.key: {{ b64enc $observer.Key }}
  {{- end }}
{{- end }}
