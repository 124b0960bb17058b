{{- $hasFormerPods := include "redoubt.hasFormerPods" . }}
{{- range $region := (include "redoubt.regions" . | fromJson).list }}
{{- $both := dict "top" $ "region" . }}
{{- $selector := include "redoubt.selector" $both }}
{{- $pod := include "redoubt.pod" $both }}
{{- $size := include "redoubt.initialSize" $both }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | nindent 2 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}  # tells checks.yaml whether an upgrade restarts the pods
    redoubt/size: {{ quote $size }}
    redoubt/generation: {{ .generation | default 0 | int64 | quote }}
spec:
  replicas: {{ .nodes }}
  serviceName: {{ .set }}-nodes
  # No pod is ready without a majority, so all start at once. Updates still go one pod at a time, but do not wait
  # for a pod with a lower number that is down. checks.yaml refuses such an upgrade.
  podManagementPolicy: Parallel
  {{- if not $hasFormerPods }}
  # The hooks of a former chart may have left a partition.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  minReadySeconds: {{ $.Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    {{- $pod | nindent 4 }}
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
            storage: {{ quote $size }}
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
