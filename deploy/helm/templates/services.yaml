{{- include "weed.laterValues" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weed.name" . }}
  labels: {{- include "weed.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "weed.selector" . | nindent 4 }}
  ports:
    - {name: s3, port: 8333, targetPort: s3}
    {{- if .Values.website.enabled }}
    - {name: website, port: 8334, targetPort: website}
    {{- end }}
    - {name: filer, port: 8888, targetPort: filer}
    - {name: master, port: 9333, targetPort: master}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weed.name" . }}-pods
  labels:
    {{- include "weed.labels" . | nindent 4 }}
    app.kubernetes.io/component: pods
spec:
  clusterIP: None
  # The pods have to find each other before they can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "weed.selector" . | nindent 4 }}
  ports:
    - {name: s3, port: 8333, targetPort: s3}
    - {name: master, port: 9333, targetPort: master}
    - {name: volume, port: 8080, targetPort: volume}
