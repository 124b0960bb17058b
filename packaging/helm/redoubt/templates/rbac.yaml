{{/* The init container of a region's first pod records that it has founded the region. It may write that one ConfigMap. It also
enlarges a new claim. The container `label` changes the labels of its own pod, and reads the other pods and its region's configuration. */}}
{{- range $region := (include "redoubt.regions" . | fromJson).list }}
{{- $metadata := include "redoubt.metadata" (dict "top" $ "region" . "name" .set) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
  {{- with .serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "redoubt.foundingRecord" . }}]
    verbs: [create, patch]
  {{- if include "redoubt.grownSize" (dict "top" $ "region" .) }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, patch], resourceNames: [{{ range until 5 }}data-{{ $region.set }}-{{ . }}, {{ end }}]}
  {{- end }}
  {{- if include "redoubt.hasSidecar" (dict "top" $ "region" .) }}
  - {apiGroups: [""], resources: [configmaps], verbs: [get], resourceNames: [{{ .set }}]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [patch], resourceNames: [{{ range until 5 }}{{ $region.set }}-{{ . }}, {{ end }}]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .set }}}
subjects:
  - {kind: ServiceAccount, name: {{ .set }}, namespace: {{ $.Release.Namespace | quote }}}
{{- end }}
