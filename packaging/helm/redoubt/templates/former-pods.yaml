{{/*
Only the first upgrade from a former chart has these objects, because its pods cannot wait for their turn. A hook gives the regions of one node a
partition, and an ordinary Job removes the partitions in turn. That Job outlives an interrupted Helm. See server/kubernetes/rollout_cli.c.
*/}}
{{- define "redoubt.rollCommand" -}}
{{- $words := list "node" "roll-regions" (printf "--release=%s" .Release.Name) (printf "--force=%s" (.Values.restartDegraded | ternary "yes" "no")) -}}
{{- range (include "redoubt.regions" . | fromJson).list }}{{ $words = append $words .set }}{{ end -}}
{{ include "redoubt.command" (dict "top" . "name" "roll" "args" $words) }}
{{- end -}}

{{- $fullname := include "redoubt.fullname" . }}
{{- $roll := printf "%s-roll" $fullname }}
{{- if include "redoubt.hasFormerPods" . }}
{{- $sets := list }}
{{- $held := list }}
{{- range (include "redoubt.regions" . | fromJson).list }}
  {{- $sets = append $sets .set }}
  {{- if eq (int .nodes) 1 }}
    {{- $held = eq .name (include "redoubt.home" $) | ternary (prepend $held .set) (append $held .set) }}
  {{- end }}
{{- end }}
{{- $rules := list (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "verbs" (list "get" "patch") "resourceNames" $sets)
                   (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list")) }}

{{- if gt (len $held) 1 }}
{{- $name := printf "%s-hold" $fullname }}
{{- include "redoubt.jobAccount" (dict "top" . "name" $name "events" "pre-upgrade" "weight" -1 "rules" $rules) }}
{{- $step := include "redoubt.command" (dict "top" . "name" "hold" "args" (concat (list "node" "hold-regions") $held)) }}
{{- include "redoubt.hookJob" (dict "top" . "name" "hold" "events" "pre-upgrade" "account" $name "tries" 2 "steps" (list $step)) }}
{{- end }}

{{- include "redoubt.jobAccount" (dict "top" . "name" $roll "rules" $rules) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.metadata" (dict "top" . "name" (printf "%s-%d" $roll .Release.Revision)) | nindent 2 }}
spec:
  backoffLimit: 1000
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "redoubt.jobPod" (dict "top" . "name" "roll" "account" $roll "restart" "OnFailure" "steps" (list (include "redoubt.rollCommand" .))) | nindent 4 }}
{{- else if (lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $roll).rules }}
{{- /* Helm does not delete the objects of an upgrade that has failed, so this one takes their rights away. */}}
{{- include "redoubt.jobAccount" (dict "top" . "name" $roll "rules" list) }}
{{- end }}
