{{- include "weed.laterValues" . }}
{{- $disks := int .Values.persistence.disks }}
{{- if and (eq $disks 2) (eq (int .Values.replicas) 1) }}
{{- fail "persistence.disks: a single pod needs 3 disks or more to survive the loss of one" }}
{{- end }}
{{- $survive := int .Values.survive }}
{{- if and $survive (ternary (lt $disks (add1 (mul 2 $survive) | int)) (gt $survive 1) (eq (int .Values.replicas) 1)) }}
{{- fail "survive: 1 needs three pods or three disks, and 2 needs a single pod with five disks or more" }}
{{- end }}
{{- $claims := dict "data" "/data" }}
{{- if gt $disks 1 }}
{{- $claims = dict }}
{{- range until $disks }}
{{- $_ := set $claims (printf "disk%d" (add1 .)) (printf "/disk%d" (add1 .)) }}
{{- end }}
{{- end }}
{{- $name := include "weed.name" . }}
{{- $domain := include "weed.domain" . }}
{{- $replicas := int .Values.replicas }}
{{- if eq $replicas 2 }}{{ fail "replicas: give 1, or 3 and more. Two pods can't survive the loss of one" }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "weed.labels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-pods
  # No pod of a new cluster is ready before the first three run.
  podManagementPolicy: Parallel
  # Only a margin: with Parallel, Kubernetes ignores it before 1.34. The readiness probe is what waits for a restarted pod.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "weed.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "weed.labels" . | nindent 8 }}
      annotations:
        # Servers read the users at their start, so a change has to restart them.
        checksum/users: {{ include "weed.users" . | sha256sum | quote }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Running requests may finish.
      terminationGracePeriodSeconds: 90
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "weed.selector" . | fromYaml)) }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      containers:
        - name: weed
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - server
            {{- if gt $disks 1 }}
            - -disks=/disk{1...{{ $disks }}}
            {{- else }}
            - -dir=/data
            {{- end }}
            - -ip=$(POD_NAME).{{ $domain }}
            - -ip.bind=0.0.0.0
            {{- if gt $replicas 1 }}
            - -peers={{ $name }}-0.{{ $domain }},{{ $name }}-1.{{ $domain }},{{ $name }}-2.{{ $domain }}
            {{- end }}
            {{- with $survive }}
            - -survive={{ . }}
            {{- end }}
            - -readTokens
            - -filer
            - -s3
            - -s3.config=/etc/weed/identities.json
            {{- with .Values.buckets }}
            - -s3.buckets={{ join "," . }}
            {{- end }}
            {{- if .Values.website.enabled }}
            - -s3.website.port=8334
            {{- with .Values.website.domains }}
            - -s3.website.domainName={{ join "," . }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- range list "WEED_SECRET" "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - name: {{ . }}
              valueFrom: {secretKeyRef: {name: {{ include "weed.secretName" $ | quote }}, key: {{ . }}}}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: s3, containerPort: 8333}
            {{- if .Values.website.enabled }}
            - {name: website, containerPort: 8334}
            {{- end }}
            - {name: filer, containerPort: 8888}
            - {name: master, containerPort: 9333}
            - {name: volume, containerPort: 8080}
          # /healthz does not depend on other pods, so a cluster without a quorum is not restarted in a loop.
          # A start may take 30 minutes, because it reads the index of each volume.
          startupProbe:
            httpGet: {path: /healthz, port: master}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /healthz, port: master}
            timeoutSeconds: 5
            failureThreshold: 6
          # This asks /readyz on all four ports. After a start it also waits until the pod has caught up, so that an upgrade does not stop the next pod too early.
          readinessProbe:
            exec: {command: [/usr/bin/weed, health, -syncedOnce]}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- include "weed.resources" . | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            {{- range $claim, $path := $claims }}
            - {name: {{ $claim }}, mountPath: {{ $path }}}
            {{- end }}
            - {name: identities, mountPath: /etc/weed, readOnly: true}
            - {name: tmp, mountPath: /tmp} # backups and restores sort the metadata there
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: identities
          secret: {secretName: {{ $name }}-identities}
  volumeClaimTemplates:
    {{- range $claim, $path := $claims }}
    - metadata:
        name: {{ $claim }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $.Values.persistence.size }}}
    {{- end }}
