# docs/kubernetes.md explains these values. values.schema.json checks them.

# The regions of this release, each a StatefulSet. A region takes:
#   name              such as us-east-1
#   nodes             1, 3 or 5
#   witness           true: one node that votes, but cannot read a secret. It does not inherit `settings`
#   rootKeySecret     a Secret of yours with the key root.key; left out: the chart generates one
#   apiSecret         a TLS Secret of yours for the API, in place of the one that tls.mode makes
#   apiHosts          further names and IP addresses for the API's certificate
#   nodeSecretPrefix  with tls.mode existing: pod N takes the TLS Secret PREFIX-N
#   hold              numbers of pods that stay in their init container at their next start
#   shrink            true: the nodes that a lower `nodes` takes away were removed from the region
#   generation        the number from `redoubt region retire`, if the region replaces a lost one
#   settings, service, peerService, persistence, resources, nodeSelector, tolerations, affinity,
#   topologySpreadConstraints, podAnnotations, podLabels, serviceAccountAnnotations: merged over the values of these names below
regions:
  - name: us-east-1
    nodes: 3

# Regions elsewhere, with the addresses of their peer listeners: eu-west-1: ["peer.eu.example.org:7500"]
# The address of a witness begins with witness@.
peers: {}
# The region where users, roles and policies change. Empty: the first of `regions`. Needed with `peers`.
identityHome: ""

# true: after each installation and upgrade, `redoubt protect` puts all secrets and keys of credentials.account into one failover group.
protect: false
# If `protect` lists callers who would gain access, this quoted code from its output accepts them.
grantAccess: ""
# The content of a file for `redoubt apply` (docs/apply.md), which is applied after each installation and upgrade.
apply: {}
# These two commands and `helm test` call the first region.
hooks:
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of an administrator. Empty: the key that the chart generates.
  credentialsSecret: ""
  # The first region's URL, if its apiSecret lacks the name of its Service.
  endpoint: ""
  # A Secret whose ca.crt vouches for the first region's apiSecret. Empty: the public authorities do.
  caSecret: ""

# Lets pods sign in with the tokens of their service accounts.
serviceAccounts:
  # The cluster's issuer, from `kubectl get --raw /.well-known/openid-configuration`. Empty: no sign-in.
  issuer: ""
  # true: the keys come from the issuer's discovery document, which must be public, as on EKS. false: they come from the API server.
  discovery: false
  # A role for each entry, which may read the secrets with these prefixes: web: {serviceAccount: NAMESPACE/NAME, read: [shop/]}
  roles: {}
  # Further entries of [identity] web_providers, such as the issuers of other clusters.
  otherProviders: []

# The Service over all regions.
endpoint:
  service: {type: ClusterIP, port: 7400, annotations: {}, loadBalancerSourceRanges: []}
  # true: a pod leaves the Service while it is behind and another pod is current.
  # The pods then need rights to pods; see rbac.yaml.
  preferCurrent: true
  # Its names outside the cluster. They go into every API certificate, the Ingress and the route.
  hosts: []
  # tlsSecret is for tls.api false, where the controller ends TLS.
  ingress: {enabled: false, className: "", annotations: {}, tlsSecret: ""}
  # The parentRefs of a TLSRoute, or with tls.api false of an HTTPRoute: [{name: public, namespace: gateways}]
  gateways: []

image:
  repository: redoubt
  tag: ""  # empty: the chart's appVersion
  digest: ""  # sha256:..., in place of the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []

credentials:
  # false: the pods get no access key of the root, and `account` administers. Create a user first (docs/kubernetes.md).
  enabled: true
  # A Secret of yours with the key `credentials`. Empty: the chart generates an access key for the root of `account`.
  existingSecret: ""
  account: "123456789012"

tls:
  # chart: Helm signs the certificates. cert-manager: it issues and renews them. existing: you bring Secrets.
  mode: chart
  # A TLS Secret with the certificate and key of your authority, for chart and cert-manager. Empty: one is generated.
  authoritySecret: ""
  # How long a certificate lasts. In the last third of that time cert-manager renews it, or the next `helm upgrade`.
  days: 730
  # cert-manager: an issuer of yours in place of the chart's, such as {name: vault, kind: ClusterIssuer}.
  issuerRef: {}
  # false: the API speaks plain HTTP, for a service mesh that encrypts. Nodes and regions use TLS all the same.
  api: true

# Further settings of redoubt.conf (docs/configuration.md), by section: {backup: {target: "s3://bucket/prefix"}}
settings: {}

# The API of one region, on the pods that are ready.
service:
  type: ClusterIP
  port: 7400
  annotations: {}
  loadBalancerSourceRanges: []
# The peer listener, for other regions. Regions in other clusters need a LoadBalancer or NodePort here.
peerService:
  type: ClusterIP
  port: 7500
  annotations: {}
  loadBalancerSourceRanges: []

persistence:
  size: 10Gi
  initialSize: ""  # the size at the installation. Only tools that render the chart need it, once they raise `size`
  storageClass: ""  # empty: the cluster's default

resources:
  requests: {cpu: 250m, memory: 256Mi}
  limits: {memory: 1Gi}

# required: no two pods of a region share a machine. preferred: they may, where machines are few.
antiAffinity: required
affinity: {}  # replaces the chart's anti-affinity where it has podAntiAffinity
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []  # one without a labelSelector counts the pods of its region
priorityClassName: ""
podAnnotations: {}
podLabels: {}
serviceAccountAnnotations: {}  # such as eks.amazonaws.com/role-arn, for backups to a bucket

# Lets evictions take only so many pods that a majority stays. A region of one node gets none.
podDisruptionBudget:
  enabled: true

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

startupProbe: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 300}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2}
# A new pod must run this long before it counts as ready and an update goes on to the next pod.
minReadySeconds: 5
# true: upgrade even if that restarts a pod while another pod or region is down. Set it for a single upgrade only.
restartDegraded: false
# true: a deleted pod that is its region's only one serves until the other regions are current. The pods then need rights to pods; see rbac.yaml.
takeTurns: true
# A pod that is deleted serves so long, until Services have dropped it. Kubernetes 1.30 and newer.
preStopSeconds: 5

metrics:
  # The label `job`, which begins with redoubt/ and tells deployments apart. Empty: redoubt/NAMESPACE/RELEASE, or redoubt if both are named so.
  job: ""
  # For the Prometheus Operator. Choose one of the two.
  serviceMonitor: {enabled: false, interval: 15s, labels: {}}
  podMonitor: {enabled: false, interval: 15s, labels: {}}
  # The alerts of docs/monitoring.md.
  prometheusRule: {enabled: false, labels: {}}

# A store of the External Secrets Operator for each region.
externalSecrets:
  enabled: false
  kind: SecretStore  # or ClusterSecretStore
  # The prefixes of the secrets that the operator may read, with a service account's token. This needs serviceAccounts.issuer.
  read: []
  # Or else a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of the user that the operator acts as.
  credentialsSecret: ""
  # ClusterSecretStore: the namespaces that may use it. Empty: all.
  namespaces: []

# For files that settings name, and for the key of a bucket. The server and its init container get them.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
# Further manifests, as objects or texts. They may use Helm's templates.
extraObjects: []

fullnameOverride: ""
clusterDomain: cluster.local
ipv6: false  # listen on IPv6 instead of IPv4
