# docs/reference/kubernetes.md shows how to install, grow and upgrade a store.

# 1, or 3 and more. The first three pods keep the metadata. Further pods add space and bandwidth.
replicas: 1

image:
  # "make packages" builds the image. Push it to a registry that your nodes can reach.
  repository: weed
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The volumes of each pod. Kubernetes can't change these values after the installation.
persistence:
  # With more than 1, any one volume may fail. A single pod needs 3 or more.
  disks: 1
  # Of each volume.
  size: 10Gi
  storageClass: ""

# How many volumes of a single pod, or how many pods, may fail at the same moment: see docs/reference/redundancy.md. 1 needs three pods or three disks.
# 2 needs a single pod with five disks or more. 0 keeps two copies where that is possible, and no erasure coding.
survive: 0

# Buckets that the servers create at their start.
buckets: []

# Each user gets a Secret with its key. The name is also the access key.
#   - name: app
#     actions: ["Read:photos", "List:photos", "Write:photos"]
#     secretKey: ""    # random if it is empty
users: []

# A Secret of your own with WEED_SECRET, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without it the chart creates one.
existingSecret: ""

# More flags and variables for "weed server", such as "-accessLog=-".
extraArgs: []
extraEnv: []

service:
  type: ClusterIP
  annotations: {}

# For the S3 port only.
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}

# Serves buckets as websites on port 8334 of the Service.
website:
  enabled: false
  # With sites.example.com, the host blog.sites.example.com is the bucket blog. Any other host is the bucket of the same name.
  domains: []
  ingress:
    enabled: false
    className: ""
    # Besides the subdomains of "domains".
    hosts: []
    tlsSecret: ""
    annotations: {}

# Needs the Prometheus Operator. It adds the user "metrics".
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # Of the user "metrics"; random if it is empty.
  secretKey: ""

# "auto" is a request of 128Mi and a limit of 512Mi for each disk, and at least 512Mi and 1Gi.
resources:
  requests: {cpu: 250m, memory: auto}
  limits: {memory: auto}

# "required" keeps the pods on different nodes. "preferred" also allows fewer nodes than pods, and then one node can hold all copies.
antiAffinity: required
nodeSelector: {}
tolerations: []

# Any ids work. Set an id to null if the platform assigns it, as OpenShift does.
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
