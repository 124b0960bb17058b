{{/* These Jobs take no part in a rollout, so an interrupted upgrade leaves nothing behind that holds a region. */}}
{{- $fullname := include "redoubt.fullname" . }}
{{- $urls := list }}
{{- $claims := list }}
{{- $sizes := list }}
{{- $isHeld := false }}
{{- range $region := (include "redoubt.regions" . | fromJson).list }}
  {{- $size := include "redoubt.grownSize" (dict "top" $ "region" .) }}
  {{- range until (int .nodes) }}
    {{- $urls = append $urls (printf "http://%s-%d.%s:7700/readyz" $region.set . $region.domain) }}
    {{- if $size }}
      {{- $claims = append $claims (printf "data-%s-%d" $region.set .) }}
      {{- $sizes = append $sizes (printf "%s=%s" (last $claims) $size) }}
    {{- end }}
  {{- end }}
  {{- if .hold }}{{ $isHeld = true }}{{ end }}
{{- end }}

{{- /* The volumes grow before the upgrade, because a node with a full disk is not ready, and --wait would wait for it. */}}
{{- if $claims }}
{{- $name := printf "%s-grow" $fullname }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "verbs" (list "get" "patch") "resourceNames" $claims }}
{{- include "redoubt.jobAccount" (dict "top" . "name" $name "events" "pre-upgrade,pre-rollback" "weight" -1 "rules" (list $rule)) }}
{{- $step := include "redoubt.command" (dict "top" . "name" "grow" "args" (concat (list "node" "grow-claims") $sizes)) }}
{{- include "redoubt.hookJob" (dict "top" . "name" "grow" "events" "pre-upgrade,pre-rollback" "account" $name "tries" 2 "steps" (list $step)) }}
{{- end }}

{{- /* A held pod never gets ready, so the declarations wait for the next upgrade. */}}
{{- $steps := list (include "redoubt.command" (dict "top" . "name" "wait" "args" (concat (list "node" "await-ready") $urls))) }}
{{- if and (include "redoubt.declarations" . | fromJson) (not $isHeld) }}
  {{- $steps = append $steps (include "redoubt.adminCommand" (dict "top" . "name" "apply" "args" (list "apply" "/etc/redoubt/apply.json"))) }}

  {{- /* Helm 4, Flux and Argo CD run the hook only when the stores are ready, and a store needs its role for that. */}}
  {{- if and .Values.externalSecrets.enabled .Values.externalSecrets.read }}
  {{- $pod := include "redoubt.jobPod" (dict "top" . "name" "roles" "steps" $steps "restart" "OnFailure") }}
  {{- $digest := list $pod (include "redoubt.declarations" .) .Release.Revision | toJson | sha256sum | trunc 8 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.metadata" (dict "top" . "name" (printf "%s-roles-%s" $fullname $digest)) | nindent 2 }}
spec:
  backoffLimit: 1000
  template:
    {{- $pod | nindent 4 }}
  {{- end }}
{{- end }}
{{- if and .Values.protect (not $isHeld) }}
  {{- $words := list "protect" "--yes" (printf "--account=%s" .Values.credentials.account) }}
  {{- with .Values.grantAccess }}
    {{- $words = append $words (printf "--grant-access=%s" .) }}
  {{- end }}
  {{- $steps = append $steps (include "redoubt.adminCommand" (dict "top" . "name" "protect" "args" $words)) }}
{{- end }}
{{- $account := "" }}
{{- if include "redoubt.hasFormerPods" . }}
  {{- /* The Job of former-pods.yaml does the work. The hook repeats its command, so that Helm waits for the end. */}}
  {{- $steps = prepend $steps (include "redoubt.rollCommand" .) }}
  {{- $account = printf "%s-roll" $fullname }}
{{- end }}
{{- if rest $steps }}
{{- include "redoubt.hookJob" (dict "top" . "name" "finish" "events" "post-install,post-upgrade,post-rollback" "account" $account "tries" 5 "steps" $steps) }}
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
  restartPolicy: Never
  {{- include "redoubt.hookPod" . | nindent 2 }}
  containers:
    - {{ include "redoubt.adminCommand" (dict "top" . "name" "status" "args" (list "status")) | indent 6 | trim }}
{{- end }}
