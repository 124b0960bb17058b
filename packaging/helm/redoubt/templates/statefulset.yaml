{{/* What the two containers share. The pod's name chooses its configuration, for `kubectl exec` too. */}}
{{- define "redoubt.container" -}}
{{- with .top.Values -}}
image: {{ printf "%s%s" .image.repository (empty .image.digest | ternary (printf ":%s" (.image.tag | default $.top.Chart.AppVersion)) (printf "@%s" .image.digest)) | quote }}
imagePullPolicy: {{ .image.pullPolicy }}
securityContext:
  {{- toYaml .securityContext | nindent 2 }}
resources:
  {{- toYaml $.region.resources | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- with .extraEnvFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: REDOUBT_CONFIG
    value: /etc/redoubt/$(POD_NAME).conf
  {{- with .extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
volumeMounts:
  - {name: data, mountPath: /var/lib/redoubt}
  - {name: config, mountPath: /etc/redoubt, readOnly: true}
  - {name: keys, mountPath: /run/redoubt, readOnly: true}
  {{- with .extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- end -}}

{{- range $region := (include "redoubt.regions" . | fromJson).list }}
{{- $both := dict "top" $ "region" . }}
{{- $selector := include "redoubt.selector" $both }}
{{- $others := dict "matchLabels" (fromYaml $selector) }}
{{- $nodes := list }}
{{- range until 5 }}
{{- $nodes = append $nodes (printf "%s-%d.%s:7500" $region.set . $region.domain) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | nindent 2 }}
spec:
  replicas: {{ .nodes }}
  serviceName: {{ .set }}-nodes
  # No pod is ready without a majority, so all start at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ $.Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  # Nothing in the template depends on the number of nodes: a region grows without a restart.
  template:
    metadata:
      labels:
        {{- merge (fromYaml $selector) .podLabels | toYaml | nindent 8 }}
      annotations:
        {{- $checksum := include "redoubt.config" (dict "top" $ "region" . "number" 0) | sha256sum }}
        {{- merge (dict "checksum/config" $checksum "kubectl.kubernetes.io/default-container" "redoubt") .podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ .set }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add $.Values.preStopSeconds 30 }}
      securityContext:
        {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with $.Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" }}
      {{- with get $region $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ hasKey . "labelSelector" | ternary . (merge (dict "labelSelector" $others) .) | toJson }}
        {{- end }}
      {{- end }}
      affinity:
        {{- with .affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey .affinity "podAntiAffinity") }}
        podAntiAffinity:
          {{- if eq $.Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {{ toJson $others }}}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {{ toJson $others }}}
            {{- if eq $.Values.antiAffinity "preferred" }}
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ toJson $others }}}
            {{- end }}
        {{- end }}
      initContainers:
        - name: prepare
          args:
            - node
            - prepare
            - --config=$(REDOUBT_CONFIG)
            - --nodes={{ join "," $nodes }}
            - --hold=/etc/redoubt/$(POD_NAME).hold
            - --record=configmap:{{ .set }}-founded
          {{- include "redoubt.container" $both | nindent 10 }}
            - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      containers:
        - name: redoubt
          args: [server, --config=$(REDOUBT_CONFIG)]
          ports:
            - {name: api, containerPort: 7400}
            - {name: peer, containerPort: 7500}
            - {name: raft, containerPort: 7600}
            - {name: metrics, containerPort: 7700}
          {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
          {{ $probe }}:
            {{- merge (dict "httpGet" (dict "path" $path "port" "metrics")) (get $.Values $probe) | toYaml | nindent 12 }}
          {{- end }}
          {{- if and $.Values.preStopSeconds (semverCompare ">=1.30.0-0" $.Capabilities.KubeVersion.Version) }}
          lifecycle:
            preStop: {sleep: {seconds: {{ $.Values.preStopSeconds }}}}
          {{- end }}
          {{- include "redoubt.container" $both | nindent 10 }}
      volumes:
        - name: config
          configMap: {name: {{ .set }}}
        # Mounted whole, because Kubernetes does not renew a file that is mounted by subPath.
        - name: keys
          projected:
            defaultMode: 288  # 0440
            sources:
              {{- if include "redoubt.hasCredentials" $ }}
              - secret:
                  name: {{ include "redoubt.credentialsSecret" $ }}
                  items: [{key: credentials, path: credentials}]
              {{- end }}
              {{- if not (dig "keys" "root_key" "" .settings) }}
              - secret:
                  name: {{ .rootKeySecret | default (printf "%s-root-key" .set) }}
                  items: [{key: root.key, path: root.key}]
              {{- end }}
              {{- if $.Values.tls.api }}
              - secret:
                  name: {{ .apiSecret | default (printf "%s-api" .set) }}
                  items: [{key: tls.crt, path: api/tls.crt}, {key: tls.key, path: api/tls.key}]
              {{- end }}
              {{- range until 5 }}
              - secret:
                  name: {{ $region.nodeSecretPrefix }}-{{ . }}
                  optional: true
                  items:
                    - {key: ca.crt, path: node-{{ . }}/ca.crt}
                    - {key: tls.crt, path: node-{{ . }}/tls.crt}
                    - {key: tls.key, path: node-{{ . }}/tls.key}
              {{- end }}
        - name: service-account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap:
                  name: kube-root-ca.crt
                  items: [{key: ca.crt, path: ca.crt}]
              - downwardAPI:
                  items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .persistence.size | quote }}
{{- if and $.Values.podDisruptionBudget.enabled (gt (int .nodes) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | nindent 2 }}
spec:
  maxUnavailable: {{ div .nodes 2 }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
{{- end }}
{{- end }}
