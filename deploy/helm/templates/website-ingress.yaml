{{- include "weed.laterValues" . }}
{{- with .Values.website }}
{{- if .ingress.enabled }}
{{- if not .enabled }}{{ fail "website.ingress.enabled needs website.enabled" }}{{ end }}
{{- $hosts := .ingress.hosts }}
{{- range .domains }}{{ $hosts = append $hosts (printf "*.%s" .) }}{{ end }}
{{- if not $hosts }}{{ fail "website.ingress.enabled needs website.domains or website.ingress.hosts" }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "weed.name" $ }}-website
  labels: {{- include "weed.labels" $ | nindent 4 }}
  {{- with .ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .ingress.tlsSecret }}
  tls:
    - {hosts: {{ toJson $hosts }}, secretName: {{ quote . }}}
  {{- end }}
  rules:
    {{- range $hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ include "weed.name" $ }}, port: {name: website}}
    {{- end }}
{{- end }}
{{- end }}
