{{/* server/kubernetes/rollout_cli.c explains how these two Jobs restart one region at a time. */}}
{{- $fullname := include "redoubt.fullname" . }}
{{- $sets := list }}
{{- $sizes := list }}
{{- $claims := list }}
{{- $isHeld := false }}
{{- range $region := (include "redoubt.regions" . | fromJson).list }}
  {{- $sets = append $sets .set }}
  {{- $size := printf "%s=%s" .set .persistence.size }}
  {{- $sizes = eq .name (include "redoubt.home" $) | ternary (prepend $sizes $size) (append $sizes $size) }}
  {{- range until 5 }}{{ $claims = append $claims (printf "data-%s-%d" $region.set .) }}{{ end }}
  {{- if .hold }}{{ $isHeld = true }}{{ end }}
{{- end }}

{{- $hook := dict "top" . "name" "hold" "events" "pre-upgrade,pre-rollback" "rules" (list
      (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" $sets "verbs" (list "get" "patch" "delete"))
      (dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "resourceNames" $claims "verbs" (list "patch"))) }}
{{- include "redoubt.hookAccount" $hook }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.hookMetadata" $hook | nindent 2 }}
spec:
  backoffLimit: 1
  template:
    spec:
      serviceAccountName: {{ $fullname }}-hold
      {{- include "redoubt.hookPod" . | nindent 6 }}
      containers:
        - {{ include "redoubt.command" (dict "top" . "name" "hold" "args" (concat (list "node" "hold-regions") $sizes)) | indent 10 | trim }}

{{- /* A held pod never gets ready, so the declarations wait for the next upgrade. */}}
{{- $steps := list }}
{{- if and (include "redoubt.declarations" . | fromJson) (not $isHeld) }}
  {{- $steps = append $steps (include "redoubt.adminCommand" (dict "top" . "name" "apply" "args" (list "apply" "/etc/redoubt/apply.json"))) }}
{{- end }}
{{- if and .Values.protect (not $isHeld) }}
  {{- $words := list "protect" "--yes" (printf "--account=%s" .Values.credentials.account) }}
  {{- with .Values.grantAccess }}
    {{- $words = append $words (printf "--grant-access=%s" .) }}
  {{- end }}
  {{- $steps = append $steps (include "redoubt.adminCommand" (dict "top" . "name" "protect" "args" $words)) }}
{{- end }}
{{- $words := list "node" "roll-regions" (printf "--release=%s" .Release.Name) (printf "--wait=%s" (empty $steps | ternary "no" "yes"))
                   (printf "--force=%s" (.Values.restartDegraded | ternary "yes" "no")) }}
{{- $events := empty $steps | ternary "post-upgrade,post-rollback" "post-install,post-upgrade,post-rollback" }}
{{- $steps = prepend $steps (include "redoubt.command" (dict "top" . "name" "roll" "args" (concat $words $sets))) }}
{{- if or (gt (len $sets) 1) (gt (len $steps) 1) }}
{{- $hook = dict "top" . "name" "finish" "events" $events "rules" (list
      (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" $sets "verbs" (list "get" "patch"))
      (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list"))) }}
{{- include "redoubt.hookAccount" $hook }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.hookMetadata" $hook | nindent 2 }}
spec:
  backoffLimit: 2
  template:
    spec:
      serviceAccountName: {{ $fullname }}-finish
      {{- include "redoubt.hookPod" . | nindent 6 }}
      {{- with initial $steps }}
      initContainers:
        {{- range . }}
        - {{ indent 10 . | trim }}
        {{- end }}
      {{- end }}
      containers:
        - {{ last $steps | indent 10 | trim }}
{{- end }}
{{- if (include "redoubt.sites" . | fromJson).list }}
---
apiVersion: v1
kind: Pod
metadata:
  {{- include "redoubt.metadata" (dict "top" . "name" (printf "%s-test" $fullname)) | nindent 2 }}
  annotations: {helm.sh/hook: test}
spec:
  automountServiceAccountToken: false
  {{- include "redoubt.hookPod" . | nindent 2 }}
  containers:
    - {{ include "redoubt.adminCommand" (dict "top" . "name" "status" "args" (list "status")) | indent 6 | trim }}
{{- end }}
