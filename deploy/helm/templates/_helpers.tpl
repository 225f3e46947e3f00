{{/* The name of the StatefulSet, and the start of all other names. Kubernetes adds 11 characters to it in a label of at most 63. */}}
{{- define "weed.name" -}}
{{- ternary .Release.Name (printf "%s-weed" .Release.Name) (contains "weed" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "weed.selector" -}}
app.kubernetes.io/name: weed
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "weed.labels" -}}
{{ include "weed.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* What follows a pod's name in its DNS name. Servers know each other by name, because a pod gets a new address at each start. */}}
{{- define "weed.domain" -}}
{{ include "weed.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "weed.endpoint" -}}
http://{{ include "weed.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8333
{{- end -}}

{{- define "weed.secretName" -}}
{{ .Values.existingSecret | default (include "weed.name" .) }}
{{- end -}}

{{/* All users, as a JSON array. */}}
{{- define "weed.users" -}}
{{- $users := .Values.users -}}
{{- if .Values.serviceMonitor.enabled -}}
{{- $users = append $users (dict "name" "metrics" "actions" (list "Monitor") "secretKey" .Values.serviceMonitor.secretKey) -}}
{{- end -}}
{{- toJson $users -}}
{{- end -}}

{{/*
A new secret in the format of "weed secret": 32 random bytes and 4 bytes of their SHA-256, in base32.
Helm has no function that decodes hex, so urlParse decodes the checksum from %xx.
*/}}
{{- define "weed.newSecret" -}}
{{- $root := randBytes 32 | b64dec -}}
{{- $escaped := regexReplaceAll "(..)" (sha256sum $root | trunc 8) "%${1}" -}}
{{- $sum := (urlParse (print "/" $escaped)).path | trimPrefix "/" -}}
weed-secret-1-{{ print $root $sum | b32enc | lower | replace "=" "" }}
{{- end -}}

{{/* The value that an installed Secret has for a key, or nothing. The argument is (list $ name key). */}}
{{- define "weed.installed" -}}
{{- lookup "v1" "Secret" (index . 0).Release.Namespace (index . 1) | dig "data" (index . 2) "" | b64dec -}}
{{- end -}}

{{/*
"helm upgrade --reuse-values" renders this chart with the values of the installed chart. So each value that was added after 0.3.0 has its
default here, too, and each template that reads such a value includes this first. make helm-test fails if a value is missing.
*/}}
{{- define "weed.laterValues" -}}
{{- $ingress := dict "enabled" false "className" "" "hosts" list "tlsSecret" "" "annotations" dict -}}
{{- $_ := merge .Values (dict "survive" 0 "persistence" (dict "disks" 1) "website" (dict "enabled" false "domains" list "ingress" $ingress)) -}}
{{- end -}}

{{/* The container's resources. The memory "auto" grows with the disks, because each disk has a volume server. */}}
{{- define "weed.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) -}}
{{- $disks := int .Values.persistence.disks -}}
{{- $limit := toString (($resources.limits | default dict).memory) -}}
{{- if eq (toString (($resources.requests | default dict).memory)) "auto" -}}
{{- /* Kubernetes refuses a request above the limit, so the request does not grow below a limit that the user has chosen. */ -}}
{{- $_ := set $resources.requests "memory" (printf "%dMi" (ternary (max 512 (mul 128 $disks)) 512 (eq $limit "auto"))) -}}
{{- end -}}
{{- if eq $limit "auto" -}}
{{- $_ := set $resources.limits "memory" (printf "%dMi" (max 1024 (mul 512 $disks))) -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end -}}
