{{/* The image and the restrictions of every container: (dict "top" $). */}}
{{- define "redoubt.image" -}}
{{- with .top.Values -}}
image: {{ printf "%s%s" .image.repository (empty .image.digest | ternary (printf ":%s" (.image.tag | default $.top.Chart.AppVersion)) (printf "@%s" .image.digest)) | quote }}
imagePullPolicy: {{ .image.pullPolicy }}
securityContext:
  {{- toYaml .securityContext | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}
{{- end -}}

{{/* A container that runs one command and needs little: (dict "top" $ "name" NAME "args" LIST). */}}
{{- define "redoubt.command" -}}
name: {{ .name }}
args: {{ toJson .args }}
{{ include "redoubt.image" . }}
resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}
{{- end -}}

{{/* A command that calls the first region as an administrator. Its pod needs the volumes of redoubt.hookPod. */}}
{{- define "redoubt.adminCommand" -}}
{{- $first := first (include "redoubt.sites" .top | fromJson).list -}}
{{- $hooks := .top.Values.hooks | default dict -}}
{{- $endpoint := $hooks.endpoint | default (include "redoubt.endpoint" (dict "top" .top "region" $first)) -}}
{{ include "redoubt.command" (dict "top" .top "name" .name "args" (append .args (printf "--endpoint=%s" $endpoint))) }}
env:
  - {name: AWS_REGION, value: {{ $first.name }}}
  {{- if and .top.Values.tls.api (not $first.apiSecret) }}
  - {name: AWS_CA_BUNDLE, value: /etc/redoubt/ca.crt}
  {{- end }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - name: {{ . }}
    valueFrom: {secretKeyRef: {name: {{ $hooks.credentialsSecret | default (include "redoubt.credentialsSecret" $.top) }}, key: {{ . }}}}
  {{- end }}
volumeMounts:
  - {name: files, mountPath: /etc/redoubt, readOnly: true}
{{- end -}}

{{/* The parts of a pod's spec that the hooks and the test share. */}}
{{- define "redoubt.hookPod" -}}
{{- $first := concat (include "redoubt.sites" . | fromJson).list (include "redoubt.regions" . | fromJson).list | first -}}
restartPolicy: Never
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
volumes:
  - name: files
    projected:
      sources:
        - configMap: {name: {{ include "redoubt.fullname" . }}-apply, optional: true}
        - secret: {name: {{ $first.set }}-api, optional: true, items: [{key: ca.crt, path: ca.crt}]}
{{- end -}}

{{/* The metadata of a hook: (dict "top" $ "name" SUFFIX "events" TEXT "weight" N). A hook that has failed stays until the next one, for its log. */}}
{{- define "redoubt.hookMetadata" -}}
{{ include "redoubt.metadata" (dict "top" .top "name" (printf "%s-%s" (include "redoubt.fullname" .top) .name)) }}
annotations:
  helm.sh/hook: {{ .events }}
  helm.sh/hook-weight: {{ .weight | default 0 | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}

{{/* A service account that exists only while its hook runs: what redoubt.hookMetadata takes, with "rules". */}}
{{- define "redoubt.hookAccount" -}}
{{- $name := printf "%s-%s" (include "redoubt.fullname" .top) .name }}
{{- $metadata := include "redoubt.hookMetadata" (merge (dict "weight" -1) .) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules: {{ toJson .rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .top.Release.Namespace | quote }}}
{{- end -}}
