{{/* What values.schema.json cannot say, or not clearly. This file makes no object. */}}
{{- $names := list }}
{{- $selected := dig "spec" "selector" dict (lookup "v1" "Service" .Release.Namespace (include "redoubt.fullname" .)) }}
{{- range $region := (include "redoubt.regions" . | fromJson).list }}
  {{- if or (has .name $names) (hasKey $.Values.peers .name) }}
    {{- fail (printf "Region %s is named twice in regions and peers. Name it once." .name) }}
  {{- end }}
  {{- $names = append $names .name }}
  {{- if gt (len .set) 52 }}
    {{- fail (printf "The StatefulSet %s would have a name of more than 52 characters. Set a shorter fullnameOverride." .set) }}
  {{- end }}
  {{- if gt (len (printf "%s-0.%s" .set .domain)) 118 }}
    {{- fail (printf "The host name %s-0.%s has more than 118 characters. Set a shorter fullnameOverride." .set .domain) }}
  {{- end }}
  {{- if and (eq $.Values.tls.mode "existing") $.Values.tls.api (not .apiSecret) (not .witness) }}
    {{- fail (printf "Region %s has no apiSecret. With tls.mode existing, name the TLS Secret of its API." .name) }}
  {{- end }}
  {{- if and .witness (or (ne (int .nodes) 1) (eq .name (include "redoubt.home" $))) }}
    {{- fail (printf "The witness %s must have one node, and cannot be identityHome." .name) }}
  {{- end }}
  {{- if and .generation (not $.Values.peers) (lt (len (include "redoubt.sites" $ | fromJson).list) 2) (not .witness) }}
    {{- fail (printf "Region %s has a generation, but no other site from which it could get its data." .name) }}
  {{- end }}
  {{- $hasJobs := or $.Values.protect (include "redoubt.declarations" $ | fromJson) (include "redoubt.grownSize" (dict "top" $ "region" .)) }}
  {{- if and (include "redoubt.hasFormerImage" $) (or $hasJobs .witness .generation (include "redoubt.issuer" $)) }}
    {{- fail (printf "protect, apply, serviceAccounts, witness, generation and larger volumes need release 0.4.0, but image.tag is %s. Remove or raise image.tag." $.Values.image.tag) }}
  {{- end }}
  {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace .set }}
    {{- if and (gt (int .spec.replicas) (int $region.nodes)) (not $region.shrink) }}
      {{- fail (printf "Region %s has %d nodes, and would lose its majority or its margin with %d. Run `redoubt node remove` for each pod that goes, then set shrink: true for the region." $region.name (int .spec.replicas) (int $region.nodes)) }}
    {{- end }}
    {{- $pod := include "redoubt.pod" (dict "top" $ "region" $region) }}
    {{- $restarts := ne (sha256sum $pod) (dig "metadata" "annotations" "checksum/pod" "" .) }}
    {{- $generation := dig "metadata" "annotations" "redoubt/generation" "0" . }}
    {{- $wanted := $region.generation | default 0 | int64 | toString }}
    {{- /* After a rollback, the StatefulSet has a former generation, although the wanted one was founded. */}}
    {{- $wasFounded := and $region.generation (lookup "v1" "ConfigMap" $.Release.Namespace (include "redoubt.foundingRecord" $region)) }}
    {{- if and (ne $generation $wanted) (not (and $wasFounded (gt (int64 $wanted) (int64 $generation)))) }}
      {{- fail (printf "The pods of %s are of generation %s. Keep that value. To replace a lost region, first delete the StatefulSet %s and its claims." $region.name $generation $region.set) }}
    {{- end }}
    {{- if and (include "redoubt.prefersCurrent" $) $selected (not (hasKey $selected "redoubt/serves")) (not $region.witness) (not (hasKey .spec.template.metadata.labels "redoubt/serves")) }}
      {{- fail (printf "The pods of %s are from a former chart, and this upgrade would take them all out of the Service. Upgrade with the former values first, and add regions or turn endpoint.preferCurrent on afterwards." $region.name) }}
    {{- end }}
    {{- if and $restarts (lt (int (dig "status" "readyReplicas" 0 .)) (int .spec.replicas)) (not $.Values.restartDegraded) }}
      {{- /* Kubernetes replaces the pods from the highest number down. That is safe if it reaches every pod that is down before a ready one. */}}
      {{- $down := list }}
      {{- range $number := until (min .spec.replicas $region.nodes | int) }}
        {{- $name := printf "%s-%d" $region.set $number }}
        {{- if not (include "redoubt.isReady" (lookup "v1" "Pod" $.Release.Namespace $name)) }}
          {{- $down = append $down $name }}
        {{- else if $down }}
          {{- fail (printf "This upgrade would restart the pod %s while %s is not ready, and region %s could lose its majority. Repair that first. To upgrade anyway, add --set restartDegraded=true." $name (join " and " $down) $region.name) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- with .Values }}
  {{- if and .identityHome (not (has .identityHome $names)) (not (hasKey .peers .identityHome)) }}
    {{- fail (printf "identityHome is %s, which is in neither regions nor peers." .identityHome) }}
  {{- end }}
  {{- if and .peers (not .identityHome) }}
    {{- fail "With peers, set identityHome: the one region, the same in all clusters, where users and policies change." }}
  {{- end }}
  {{- if and .tls.issuerRef (or (ne .tls.mode "cert-manager") .tls.authoritySecret) }}
    {{- fail "tls.issuerRef needs tls.mode cert-manager, and no tls.authoritySecret." }}
  {{- end }}
  {{- if and .credentials.existingSecret (not (dig "enabled" true .credentials)) }}
    {{- fail "With credentials.enabled false, leave out credentials.existingSecret, and set credentials.account to the account of its key." }}
  {{- end }}
  {{- if and .externalSecrets.enabled (eq (empty .externalSecrets.credentialsSecret) (empty .externalSecrets.read)) }}
    {{- fail "Set either externalSecrets.read, or credentialsSecret to the Secret with the access key of a user for the operator." }}
  {{- end }}
  {{- if and (include "redoubt.roles" $ | fromJson) (not (include "redoubt.issuer" $)) }}
    {{- fail "Roles for service accounts need serviceAccounts.issuer. `kubectl get --raw /.well-known/openid-configuration` shows it." }}
  {{- end }}
  {{- $hasKey := or (dig "hooks" "credentialsSecret" "" .AsMap) (and (include "redoubt.hasCredentials" $) (not .credentials.existingSecret)) }}
  {{- if and (or .protect (include "redoubt.declarations" $ | fromJson)) (not $hasKey) }}
    {{- fail "protect, apply and roles need an administrator's access key. Name its Secret in hooks.credentialsSecret." }}
  {{- end }}
  {{- $endpoint := include "redoubt.endpointValues" $ | fromJson }}
  {{- if and (or $endpoint.gateways (dig "ingress" "enabled" false $endpoint)) (not $endpoint.hosts) }}
    {{- fail "An Ingress or a route needs endpoint.hosts." }}
  {{- end }}
  {{- if and .metrics.serviceMonitor.enabled .metrics.podMonitor.enabled }}
    {{- fail "metrics.serviceMonitor and metrics.podMonitor would scrape each node twice. Enable one of them." }}
  {{- end }}
{{- end }}
