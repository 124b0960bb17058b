{{- range $region := (include "redoubt.regions" . | fromJson).list }}
{{- $both := dict "top" $ "region" . }}
{{- $selector := include "redoubt.selector" $both }}
{{- $pod := include "redoubt.pod" $both }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | nindent 2 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}  # tells checks.yaml whether an upgrade restarts the pods
    redoubt/size: {{ .persistence.size | quote }}  # This keeps the spelling, because Kubernetes turns 1.5Ti into 1536Gi
spec:
  replicas: {{ .nodes }}
  serviceName: {{ .set }}-nodes
  # No pod is ready without a majority, so all start at once. Updates still go one pod at a time, but do not wait
  # for a pod with a lower number that is down. checks.yaml refuses such an upgrade.
  podManagementPolicy: Parallel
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
