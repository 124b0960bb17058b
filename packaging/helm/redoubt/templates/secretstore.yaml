{{/* A store names no endpoint: the operator's controller takes it from its environment (NOTES.txt). */}}
{{- $values := .Values.externalSecrets }}
{{- $isCluster := eq $values.kind "ClusterSecretStore" }}
{{- if $values.enabled }}
{{- $account := printf "%s-external-secrets" (include "redoubt.fullname" .) }}
{{- if $values.read }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "redoubt.metadata" (dict "top" . "name" $account) | nindent 2 }}
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::{{ .Values.credentials.account }}:role/external-secrets
automountServiceAccountToken: false
{{- end }}
{{- range (include "redoubt.sites" . | fromJson).list }}
---
apiVersion: external-secrets.io/v1
kind: {{ $values.kind }}
metadata:
  {{- $metadata := include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | fromYaml }}
  {{- $isCluster | ternary (omit $metadata "namespace") $metadata | toYaml | nindent 2 }}
spec:
  {{- if and $isCluster $values.namespaces }}
  conditions:
    - namespaces: {{ toJson $values.namespaces }}
  {{- end }}
  provider:
    aws:
      service: SecretsManager
      region: {{ .name }}
      auth:
        {{- if $values.read }}
        jwt:
          serviceAccountRef: {{ $isCluster | ternary (dict "namespace" $.Release.Namespace) dict | merge (dict "name" $account) | toJson }}
        {{- else }}
        secretRef:
          {{- range $field, $key := dict "accessKeyIDSecretRef" "AWS_ACCESS_KEY_ID" "secretAccessKeySecretRef" "AWS_SECRET_ACCESS_KEY" }}
          {{ $field }}:
            name: {{ $values.credentialsSecret }}
            key: {{ $key }}
            {{- if $isCluster }}
            namespace: {{ $.Release.Namespace | quote }}
            {{- end }}
          {{- end }}
        {{- end }}
{{- end }}
{{- end }}
