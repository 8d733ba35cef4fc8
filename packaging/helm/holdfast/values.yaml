# docs/operating/kubernetes.md describes these values, and values.schema.json checks them.

replicas: 3

image:
  repository: holdfast
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

storage:
  size: 10Gi
  className: ""

resources:
  requests: {cpu: 250m}
  limits: {memory: 1Gi}

spread:
  zones: preferred
  nodes: preferred

clusterDomain: cluster.local
ipv6: false
cors: []

peerSecret:
  existingSecret: ""
  extraSecret: ""

tls:
  client:
    existingSecret: ""
    mode: required
    requireClientCert: false
  peer:
    existingSecret: ""
    mode: required

users:
  enabled: false
  existingSecret: ""

dns:
  enabled: false
  domain: holdfast
  user: ""
  clusterIP: ""

backups:
  enabled: false
  interval: 1h
  keep: 6
  volume: {}
  emptyStart: wait

restore:
  path: ""
  volume: {}
  upload: false
  newPasswords: false

serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

serviceAccount:
  create: false
  name: ""
  annotations: {}

networkPolicy:
  enabled: false
  clients: []
  metrics: []

jobs:
  timeout: 4m
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 128Mi}
  labels: {}
  annotations: {}
  podLabels: {}
  podAnnotations: {}

stopped: false
forceNewCluster: ""
skipQuorumCheck: false

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 2379
  runAsGroup: 2379
  fsGroup: 2379
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
assignedUserIds: false

extraArgs: []
initContainers: []
sidecars: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
