{{- include "weed.laterValues" . }}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "weed.name" . }}
  labels:
    {{- include "weed.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The job is then "weed", as in the alert rules.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "weed.selector" . | nindent 6 }}
      app.kubernetes.io/component: pods
  # The S3 port also has the filer's metrics. With several disks, one page has the metrics of all processes.
  {{- $hasDisks := gt (int .Values.persistence.disks) 1 }}
  endpoints:
    {{- range ternary (list "master") (list "master" "volume" "s3") $hasDisks }}
    - port: {{ . }}
      path: {{ ternary "/metrics/machine" "/metrics" $hasDisks }}
      interval: {{ quote $.Values.serviceMonitor.interval }}
      basicAuth:
        username: {name: {{ include "weed.name" $ }}-user-metrics, key: AWS_ACCESS_KEY_ID}
        password: {name: {{ include "weed.name" $ }}-user-metrics, key: AWS_SECRET_ACCESS_KEY}
    {{- end }}
{{- end }}
