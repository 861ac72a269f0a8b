# docs/reference/helm-chart.md has the rules and limits of these values.

# No image is published: build packaging/Containerfile, and push it to your registry.
image:
  # The default finds only an image that was loaded onto the machines, and never a stranger's on Docker Hub.
  repository: localhost/ottla
  tag: ""                 # by default the chart's version
  pullPolicy: IfNotPresent
  pullSecrets: []         # names of Secrets

# The number of nodes: 3 or more, or 1 for a trial. Change it with Helm, never with `kubectl scale`.
replicas: 3

# Broker configs, such as `num.partitions: 6`.
config: {}

# A node sizes its threads and memory budgets from the limits. The page cache counts as its memory.
resources:
  requests: {cpu: 500m}   # Kubernetes requests as much memory as the limit says
  limits: {memory: 2Gi}

storage:
  size: 20Gi
  className: ""           # by default the cluster's default class

tls:
  secret: ""              # a Secret with tls.crt, tls.key and ca.crt

# Turns on SCRAM logins and ACLs.
auth:
  secret: ""              # a Secret with the key `password`
  user: admin             # the super user as which nodes and jobs log in
  superUsers: []          # names of further super users

racks:
  fromZones: false        # needs Kubernetes 1.35, which labels each pod with its zone

# A Service for each pod, for clients outside Kubernetes.
external:
  enabled: false
  type: LoadBalancer      # or NodePort
  domain: ""              # pod ottla-0 advertises ottla-0.DOMAIN
  hosts: []               # or: a name or an IP address for each pod
  firstNodePort: 30090
  annotations: {}         # {pod} and {host} in a value become the pod's name and host
  sourceRanges: []
  allowInsecure: false    # accept the lack of TLS or logins

# The web console, the HTTP API and the schema registry.
console:
  enabled: false
  allowInsecure: false    # accept the lack of TLS or logins
  ingress:
    host: ""              # creates an Ingress
    className: ""
    tlsSecret: ""
    annotations: {}

# Objects for the Prometheus Operator. Each pod serves /metrics on port 9404 in any case, without a login.
# With auth.secret, the metrics name no topics or groups, unless `config` has `ottla.metrics.show.names: true`.
metrics:
  podMonitor: false
  alertRules: false
  recordingRules: false   # the series that dashboards for kafka_exporter and the JMX exporter read
  labels: {}              # the labels by which your Prometheus selects these objects

# The store of tiered topics.
tier:
  url: ""                 # s3://BUCKET/PREFIX, or file:///PATH of a volume in extraVolumeMounts that all pods share

# The access to the buckets of tier.url and backup.url.
s3:
  endpoint: ""            # by default Amazon's
  region: ""
  caSecret: ""            # a Secret with ca.crt, for an endpoint with a private CA
  secret: ""              # a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  serviceAccount: ""      # or: an existing ServiceAccount that has a role
  metadataService: false  # allows EKS Pod Identity, or the machine's role

backup:
  claim: ""               # an existing PersistentVolumeClaim; creates a CronJob
  directory: ""           # on the claim; by default the name of the StatefulSet. A restored cluster needs a new one
  url: ""                 # or: s3://BUCKET/PREFIX, without a claim and a directory
  schedule: "0 * * * *"
  args: []                # further options of `ottla backup`

# Runs `ottla apply` after each installation and upgrade.
apply:
  content: {}             # topics, users, acls, quotas and groups
  file: ""                # or: the text of such a file, with --set-file apply.file=FILE
  secrets: []             # names of Secrets, each mounted at /etc/ottla/secrets/NAME
  allow: []               # deletion, shorter-retention, cleanup-policy, more-partitions, weaker-durability, lockout
  setPasswords: false

# The hooks and the backup.
jobs:
  alwaysDrain: false      # for tools that render the chart without the cluster, such as Argo CD
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}

clusterDomain: cluster.local
dnsCacheSeconds: 30       # how long the cluster's DNS may give a pod's old address
terminationGracePeriodSeconds: 120

# For all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise each start would visit all files, and open private ones to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
podLabels: {}

# For the pods of the nodes.
podAnnotations: {}
priorityClassName: ""
affinity: {}                    # replaces the preference for different machines
topologySpreadConstraints: []   # replaces the preference for different zones
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
