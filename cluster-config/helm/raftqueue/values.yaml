# The guide is docs/operations/kubernetes.md. After every "helm upgrade", run update-pods.sh to apply the change to the pods.

image:
  # Required. No image is published, so build the Dockerfile and push the result to your registry.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes. Changing it does not change the cluster's membership, so follow the guide.
replicas: 3
# To lower replicas, remove the members first, and confirm that by setting this to the current number of pods.
shrinkFrom: 0

# Required. The name of an existing Secret with the keys admin-token and cluster-secret. All its keys are mounted in
# /etc/raftqueue/secrets. The chart never generates secrets, so no upgrade, reinstallation or "helm template" can change them.
secretName: ""

# The names of existing Secrets with the keys tls.crt, tls.key and ca.crt. Both can name the same Secret. The certificate must be
# valid for *.NAME-nodes.NAMESPACE.svc.CLUSTER-DOMAIN. Choose these before the first start.
tls:
  # Enables HTTPS, and TLS on the Faktory port.
  httpsSecretName: ""
  # Enables mutual TLS between the nodes.
  peerSecretName: ""

# Further settings of the RaftQueue section (docs/operations/configuration.md), such as "Limits:PayloadBytes: 4194304".
# The value null removes a setting.
settings: {}
# Further environment variables, such as Logging__Console__FormatterName.
extraEnv: []

# Serves Faktory clients on port 7419.
faktory: false

# Runs an idle shell instead of the node in each new pod, so that you can restore a backup or check a volume.
maintenance: false

# Cannot change after the installation; the guide shows how to enlarge volumes. They are kept when the release is uninstalled.
persistence:
  size: 10Gi
  # Defaults to the default storage class.
  storageClassName: ""

# A node derives its memory budget from the memory limit. The memory request defaults to the limit.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 1536Mi

antiAffinity:
  # If false, several nodes may share a machine, and the failure of that machine can stop the cluster.
  required: true
  # Use topology.kubernetes.io/zone to put each node in its own zone.
  topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

# The IDs of the image's user. Set them to null on a platform that assigns IDs itself.
podSecurityContext:
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654

# Must be longer than ShutdownDelayMs plus DrainMs.
terminationGracePeriodSeconds: 30

# Part of the nodes' addresses, so it cannot change after the first start.
clusterDomain: cluster.local
