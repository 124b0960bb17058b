{{/* Names and labels. A template that takes a region takes (dict "top" $ "region" R), with an R of redoubt.regions. */}}

{{- define "redoubt.fullname" -}}
{{- .Values.fullnameOverride | default (contains "redoubt" .Release.Name | ternary .Release.Name (printf "%s-redoubt" .Release.Name)) -}}
{{- end -}}

{{/* The regions as JSON, {"list": [...]}, each with the release's values under its own and with its names. */}}
{{- define "redoubt.regions" -}}
{{- $list := list -}}
{{- $shared := pick .Values "settings" "service" "peerService" "persistence" "resources" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "podAnnotations" "podLabels" "serviceAccountAnnotations" -}}
{{- range .Values.regions -}}
{{- $set := printf "%s-%s" (include "redoubt.fullname" $) .name -}}
{{- $inherited := empty .witness | ternary $shared (omit $shared "settings" | merge (dict "settings" dict)) -}}
{{- $region := mergeOverwrite (dict "nodeSecretPrefix" (printf "%s-node" $set)) (deepCopy $inherited) (deepCopy .) -}}
{{- $_ := set $region "set" $set -}}
{{- $_ := set $region "domain" (printf "%s-nodes.%s.svc.%s" $set $.Release.Namespace $.Values.clusterDomain) -}}
{{- $list = append $list $region -}}
{{- end -}}
{{- dict "list" $list | toJson -}}
{{- end -}}

{{/* The regions that are not witnesses, in the same form. */}}
{{- define "redoubt.sites" -}}
{{- $list := list -}}
{{- range (include "redoubt.regions" . | fromJson).list }}{{ if not .witness }}{{ $list = append $list . }}{{ end }}{{ end -}}
{{- dict "list" $list | toJson -}}
{{- end -}}

{{- define "redoubt.home" -}}
{{- .Values.identityHome | default (first (include "redoubt.sites" . | fromJson).list | default dict).name -}}
{{- end -}}

{{/* The value `endpoint` as JSON, with its defaults. `helm upgrade --reuse-values` from a former chart lacks them. */}}
{{- define "redoubt.endpointValues" -}}
{{- $defaults := dict "hosts" list "preferCurrent" true "service" (dict "type" "ClusterIP" "port" 7400) -}}
{{- mergeOverwrite $defaults (.Values.endpoint | default dict | deepCopy) | toJson -}}
{{- end -}}

{{/* Not empty if image.tag keeps a release before 0.4.0. Such an image lacks the commands of the sidecar and of the Jobs. */}}
{{- define "redoubt.hasFormerImage" -}}
{{- if and (regexMatch "^v?0\\.[0-3]\\.[0-9]" (toString .Values.image.tag)) (not .Values.image.digest) }}true{{ end -}}
{{- end -}}

{{/* Not empty if the release has several sites, and an image that can coordinate them. */}}
{{- define "redoubt.coordinatesSites" -}}
{{- if and (gt (len (include "redoubt.sites" . | fromJson).list) 1) (not (include "redoubt.hasFormerImage" .)) }}true{{ end -}}
{{- end -}}

{{/* Not empty if the Service over all regions prefers current pods. */}}
{{- define "redoubt.prefersCurrent" -}}
{{- if and (include "redoubt.endpointValues" . | fromJson).preferCurrent (include "redoubt.coordinatesSites" .) }}true{{ end -}}
{{- end -}}

{{/* Not empty if some site has only one node, and must wait for the other regions before it restarts. */}}
{{- define "redoubt.takesTurns" -}}
{{- if and (dig "takeTurns" true .Values.AsMap) (include "redoubt.coordinatesSites" .) -}}
{{- range (include "redoubt.sites" . | fromJson).list }}{{ if eq (int .nodes) 1 }}true{{ end }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the pods of a region have the sidecar `label`. It marks the current pods for the Service, and makes a deleted pod wait for its turn. */}}
{{- define "redoubt.hasSidecar" -}}
{{- if not .region.witness }}{{ include "redoubt.prefersCurrent" .top }}{{ include "redoubt.takesTurns" .top }}{{ end -}}
{{- end -}}

{{/*
Not empty if this upgrade must restart the regions of one node by a Job, because their running pods cannot wait for their turn. Those pods are from a former
chart. A partition that an earlier Job has left counts too.
*/}}
{{- define "redoubt.hasFormerPods" -}}
{{- range $region := (include "redoubt.regions" . | fromJson).list -}}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace .set -}}
{{- if dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 . }}true{{ end -}}
{{- if and (include "redoubt.takesTurns" $) (eq (int .spec.replicas) 1) (not $region.witness) -}}
{{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-0" $region.set) -}}
{{- if not (dig "lifecycle" "preStop" "exec" "" (first .spec.containers)) }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The size in a region's template of claims. Kubernetes refuses to change it, so it stays as it was at first, and every revision can be rolled back to.
The annotation has kept the spelling, because Kubernetes turns 1.5Ti into 1536Gi.
*/}}
{{- define "redoubt.initialSize" -}}
{{- with lookup "apps/v1" "StatefulSet" .top.Release.Namespace .region.set -}}
{{- dig "metadata" "annotations" "redoubt/size" (first .spec.volumeClaimTemplates).spec.resources.requests.storage . -}}
{{- else -}}
{{- .region.persistence.initialSize | default .region.persistence.size -}}
{{- end -}}
{{- end -}}

{{/* The size of a region's claims if it is not that of the template, and otherwise empty. */}}
{{- define "redoubt.grownSize" -}}
{{- if ne .region.persistence.size (include "redoubt.initialSize" .) }}{{ .region.persistence.size }}{{ end -}}
{{- end -}}

{{/* The ConfigMap that records the founding of a region. A site that replaces a lost one is founded anew. */}}
{{- define "redoubt.foundingRecord" -}}
{{ .set }}-founded{{ with .generation }}-{{ int64 . }}{{ end }}
{{- end -}}

{{- define "redoubt.commonEndpoint" -}}
{{- $service := (include "redoubt.endpointValues" . | fromJson).service -}}
{{- include "redoubt.endpoint" (dict "top" . "region" (dict "set" (include "redoubt.fullname" .) "service" $service)) -}}
{{- end -}}

{{- define "redoubt.labels" -}}
app.kubernetes.io/name: redoubt
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "redoubt.selector" -}}
app.kubernetes.io/name: redoubt
app.kubernetes.io/instance: {{ .top.Release.Name | quote }}
app.kubernetes.io/component: {{ .region.name }}
{{- end -}}

{{/* Name, namespace and labels of an object: (dict "top" $ "name" NAME), with "region" where it has one. */}}
{{- define "redoubt.metadata" -}}
name: {{ .name }}
namespace: {{ .top.Release.Namespace | quote }}
labels:
  {{- include "redoubt.labels" .top | nindent 2 }}
  {{- with .region }}
  app.kubernetes.io/component: {{ .name }}
  {{- end }}
{{- end -}}

{{- define "redoubt.credentialsSecret" -}}
{{- .Values.credentials.existingSecret | default (printf "%s-credentials" (include "redoubt.fullname" .)) -}}
{{- end -}}

{{- define "redoubt.authoritySecret" -}}
{{- .Values.tls.authoritySecret | default (printf "%s-authority" (include "redoubt.fullname" .)) -}}
{{- end -}}

{{- define "redoubt.endpoint" -}}
{{ .top.Values.tls.api | ternary "https" "http" }}://{{ .region.set }}.{{ .top.Release.Namespace }}.svc:{{ .region.service.port }}
{{- end -}}

{{/*
The certificates that a region needs from the chart or from cert-manager, as JSON: {"list": [{secret, names, addresses}]}.
A node's id ends with the number of its pod.
*/}}
{{- define "redoubt.certificates" -}}
{{- $region := .region -}}
{{- $list := list -}}
{{- range $i := until (int $region.nodes) -}}
{{- $node := printf "%s%d.%s.redoubt" (sha256sum $region.name | trunc 15) $i $region.name -}}
{{- $label := printf "%s%s" (empty $region.witness | ternary "" "witness.") $region.name -}}
{{- $names := list $node (printf "%s.redoubt" $label) -}}
{{- with $region.generation }}{{ $names = append $names (printf "%d.%s.redoubt-site" (int64 .) $label) }}{{ end -}}
{{- $list = append $list (dict "secret" (printf "%s-%d" $region.nodeSecretPrefix $i) "names" $names "addresses" list) -}}
{{- end -}}
{{- if and .top.Values.tls.api (not $region.apiSecret) (not $region.witness) -}}
{{- $names := list -}}
{{- range list $region.set (include "redoubt.fullname" .top) -}}
{{- $service := printf "%s.%s" . $.top.Release.Namespace -}}
{{- $names = concat $names (list . $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service $.top.Values.clusterDomain)) -}}
{{- end -}}
{{- $names = concat $names (list (printf "*.%s" $region.domain) "localhost") -}}
{{- $addresses := list "127.0.0.1" -}}
{{- range concat ($region.apiHosts | default list) (include "redoubt.endpointValues" .top | fromJson).hosts -}}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end -}}
{{- end -}}
{{- $list = append $list (dict "secret" (printf "%s-api" $region.set) "names" $names "addresses" $addresses) -}}
{{- end -}}
{{- dict "list" $list | toJson -}}
{{- end -}}

{{/*
A Secret that is generated once: what redoubt.metadata takes, with "data" and maybe "type". An uninstall leaves it. The API refuses to
change it, so a tool that renders the chart without asking the cluster cannot overwrite it.
*/}}
{{- define "redoubt.keptSecret" }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "redoubt.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
type: {{ .type | default "Opaque" }}
immutable: true
data:
  {{- toYaml .data | nindent 2 }}
{{- end }}
