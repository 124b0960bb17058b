{{/* Both containers share these settings. The pod's name chooses its configuration, for `kubectl exec` too. */}}
{{- define "redoubt.container" -}}
{{- with .top.Values -}}
{{ include "redoubt.image" $ }}
resources:
  {{- toYaml $.region.resources | nindent 2 }}
{{- with .extraEnvFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: REDOUBT_CONFIG
    value: /etc/redoubt/$(POD_NAME).conf
  {{- if $.isInit }}
  - name: CLAIM_SIZE
    valueFrom: {configMapKeyRef: {name: {{ $.region.set }}, key: claim-size}}
  - name: REDOUBT_CLAIM
    value: data-$(POD_NAME)=$(CLAIM_SIZE)
  {{- end }}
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

{{/* The pod template of a region. With preferCurrent, nothing in it depends on the number of nodes, so a region grows without a restart. */}}
{{- define "redoubt.pod" -}}
{{- $top := .top }}
{{- $region := .region }}
{{- $both := . }}
{{- $selector := include "redoubt.selector" $both }}
{{- $others := dict "matchLabels" (fromYaml $selector) }}
{{- $hasLabels := not (empty (include "redoubt.hasSidecar" $both)) }}
{{- $waits := and $hasLabels (dig "takeTurns" true $top.Values.AsMap) }}
{{- $local := printf "http://%s:7700/readyz" ($top.Values.ipv6 | ternary "[::1]" "127.0.0.1") }}
{{- $stopSeconds := add $top.Values.preStopSeconds 30 }}
{{- $nodes := list }}
{{- range until 5 }}
{{- $nodes = append $nodes (printf "%s-%d.%s:7500" $region.set . $region.domain) }}
{{- end }}
{{- with $region -}}
metadata:
  labels:
    {{- /* The container `label` changes these two. Every pod has the first, so that the Service can begin to select by it at any time. */}}
    {{- $labels := dict "redoubt/serves" "true" }}
    {{- if $hasLabels }}{{ $_ := set $labels "redoubt/current" "false" }}{{ end }}
    {{- merge (fromYaml $selector) $labels .podLabels | toYaml | nindent 4 }}
  annotations:
    {{- $checksum := include "redoubt.config" (dict "top" $top "region" . "number" 0) }}
    {{- $checksum = print $checksum (omit ($top.Values.serviceAccounts | default dict) "roles" | toJson) | sha256sum }}
    {{- merge (dict "checksum/config" $checksum "kubectl.kubernetes.io/default-container" "redoubt") .podAnnotations | toYaml | nindent 4 }}
spec:
  serviceAccountName: {{ .set }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- /* A pod waits for its turn as long as another region is down. Kubernetes needs a number, so it gets ten years. */}}
  terminationGracePeriodSeconds: {{ $waits | ternary 315360000 $stopSeconds }}
  {{- if $waits }}
  {{- /* The kubelet then kills nothing, so no container may be PID 1. PID 1 ignores a kill by the preStop command, and a SIGTERM while it starts. */}}
  shareProcessNamespace: true
  {{- end }}
  securityContext:
    {{- toYaml $top.Values.podSecurityContext | nindent 4 }}
  {{- with $top.Values.imagePullSecrets }}
  imagePullSecrets: {{ toJson . }}
  {{- end }}
  {{- with $top.Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- range $key := list "nodeSelector" "tolerations" }}
  {{- with get $region $key }}
  {{ $key }}:
    {{- toYaml . | nindent 4 }}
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
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if not (hasKey .affinity "podAntiAffinity") }}
    podAntiAffinity:
      {{- if eq $top.Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {{ toJson $others }}}
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {{ toJson $others }}}
        {{- if eq $top.Values.antiAffinity "preferred" }}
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
        - --record=configmap:{{ include "redoubt.foundingRecord" . }}
        {{- with .generation }}
        - --generation={{ int64 . }}
        {{- end }}
      {{- include "redoubt.container" (merge (dict "isInit" true) $both) | nindent 6 }}
        - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
  containers:
    - name: redoubt
      args: [server, --config=$(REDOUBT_CONFIG)]
      ports:
        {{- if not .witness }}
        - {name: api, containerPort: 7400}
        {{- end }}
        - {name: peer, containerPort: 7500}
        - {name: raft, containerPort: 7600}
        - {name: metrics, containerPort: 7700}
      {{- /* With Parallel, Kubernetes may go on with an update before minReadySeconds have passed, but never before the pod is ready. */}}
      {{- $delay := dict "initialDelaySeconds" $top.Values.minReadySeconds }}
      {{- $kill := dict "terminationGracePeriodSeconds" $stopSeconds }}
      {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
      {{ $probe }}:
        {{- merge (dict "httpGet" (dict "path" $path "port" "metrics")) (get $top.Values $probe) (eq $probe "readinessProbe" | ternary $delay $kill) | toYaml | nindent 8 }}
      {{- end }}
      {{- if $hasLabels }}
      lifecycle:
        preStop: {exec: {command: [redoubt, node, await-turn, "--url={{ $local }}", --seconds={{ $top.Values.preStopSeconds }}{{ if $waits }}, --kill-after=30{{ end }}]}}
      {{- else if and $top.Values.preStopSeconds (semverCompare ">=1.30.0-0" $top.Capabilities.KubeVersion.Version) }}
      lifecycle:
        preStop: {sleep: {seconds: {{ $top.Values.preStopSeconds }}}}
      {{- end }}
      {{- include "redoubt.container" $both | nindent 6 }}
        {{- if and (include "redoubt.issuer" $top) (not $top.Values.serviceAccounts.discovery) (not .witness) }}
        - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        {{- end }}
    {{- if $hasLabels }}
    {{- $names := list }}
    {{- range (include "redoubt.regions" $top | fromJson).list }}{{ $names = append $names .name }}{{ end }}
    {{- $words := list "node" "label" "--pod=$(POD_NAME)" (printf "--release=%s" $top.Release.Name) (printf "--url=%s?current" $local) }}
    {{- if $waits }}
    {{- $words = concat $words (list (printf "--regions=%s" (join "," $names)) (printf "--configmap=%s" .set)) }}
    {{- end }}
    - {{ include "redoubt.command" (dict "top" $top "name" "label" "args" $words) | indent 6 | trim }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
      volumeMounts:
        - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
    {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ .set }}}
    # Mounted whole, because Kubernetes does not renew a file that is mounted by subPath.
    - name: keys
      projected:
        defaultMode: 288  # 0440
        sources:
          {{- if and (include "redoubt.hasCredentials" $top) (not .witness) }}
          - secret:
              name: {{ include "redoubt.credentialsSecret" $top }}
              items: [{key: credentials, path: credentials}]
          {{- end }}
          {{- if not (dig "keys" "root_key" "" .settings) }}
          - secret:
              name: {{ .rootKeySecret | default (printf "%s-root-key" .set) }}
              items: [{key: root.key, path: root.key}]
          {{- end }}
          {{- if and $top.Values.tls.api (not .witness) }}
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
    {{- with $top.Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end -}}

{{/* Takes a pod that `lookup` has returned. The result is empty unless the pod exists, is ready and is not being deleted. */}}
{{- define "redoubt.isReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) -}}
{{- range dig "status" "conditions" list . -}}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
