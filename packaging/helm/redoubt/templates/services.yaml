{{/* One Service: (dict "top" $ "name" NAME "port" PORT "values" V "selector" TEXT), with "region" where it has one. */}}
{{- define "redoubt.service" }}
{{- with .values }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" $ | nindent 2 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  {{- with .loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if $.top.Values.ipv6 }}
  ipFamilies: [IPv6]
  {{- end }}
  selector:
    {{- $.selector | nindent 4 }}
  ports:
    - name: {{ $.port }}
      port: {{ .port }}
      targetPort: {{ $.port }}
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
{{- end }}

{{- /* The Service over all regions. A witness has no port `api`, so it gets no endpoint. */}}
{{- $selector := dict "app.kubernetes.io/name" "redoubt" "app.kubernetes.io/instance" .Release.Name }}
{{- if include "redoubt.prefersCurrent" . }}{{ $_ := set $selector "redoubt/serves" "true" }}{{ end }}
{{- if (include "redoubt.sites" . | fromJson).list }}
{{- $values := (include "redoubt.endpointValues" . | fromJson).service }}
{{- include "redoubt.service" (dict "top" . "name" (include "redoubt.fullname" .) "port" "api" "values" $values "selector" (toYaml $selector)) }}
{{- end }}

{{- range $region := (include "redoubt.regions" . | fromJson).list }}
{{- $selector := include "redoubt.selector" (dict "top" $ "region" .) }}
{{- if not .witness }}
{{- include "redoubt.service" (dict "top" $ "region" . "name" .set "port" "api" "values" .service "selector" $selector) }}
{{- end }}
{{- include "redoubt.service" (dict "top" $ "region" . "name" (printf "%s-peer" .set) "port" "peer" "values" .peerService "selector" $selector) }}
---
# Gives each pod its name, and serves the metrics. Pods that are not ready are in it: none gets ready before it has reached the others.
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" (printf "%s-nodes" .set)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- if $.Values.ipv6 }}
  ipFamilies: [IPv6]
  {{- end }}
  selector:
    {{- $selector | nindent 4 }}
  ports:
    - {name: peer, port: 7500, targetPort: peer}
    - {name: raft, port: 7600, targetPort: raft}
    - {name: metrics, port: 7700, targetPort: metrics}
{{- end }}
