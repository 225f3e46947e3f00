# The defaults of the first released chart, which helm.py renders today's templates with. Never change this file.
replicas: 1
image:
  repository: weed
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
persistence:
  size: 10Gi
  storageClass: ""
buckets: []
users: []
existingSecret: ""
extraArgs: []
extraEnv: []
service:
  type: ClusterIP
  annotations: {}
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  secretKey: ""
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 1Gi}
antiAffinity: required
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
clusterDomain: cluster.local
