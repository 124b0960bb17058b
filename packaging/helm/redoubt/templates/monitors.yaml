{{/* No label `region` is added: the metrics use it for the other region. */}}
{{- /* The alerts take a job for one deployment, so each release needs its own. */}}
{{- $own := printf "redoubt/%s/%s" .Release.Namespace .Release.Name }}
{{- $job := .Values.metrics.job | default (eq $own "redoubt/redoubt/redoubt" | ternary "redoubt" $own) }}
{{- $alerts := .Files.Get "files/alerts.yml" }}
{{- range $kind, $monitor := dict "ServiceMonitor" .Values.metrics.serviceMonitor "PodMonitor" .Values.metrics.podMonitor }}
{{- if .enabled }}
{{- $alerts = replace "absent(redoubt:node)" (printf "absent(redoubt:node{job=%q})" $job) $alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ $kind }}
metadata:
  name: {{ include "redoubt.fullname" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge (include "redoubt.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: redoubt
      app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  {{ eq $kind "PodMonitor" | ternary "podMetricsEndpoints" "endpoints" }}:
    - port: metrics
      interval: {{ .interval }}
      # A pod's name outlives its address.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, replacement: {{ quote $job }}, targetLabel: job}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "redoubt.fullname" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge (include "redoubt.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec: {{ fromYaml $alerts | toJson }}
{{- end }}
{{- end }}
