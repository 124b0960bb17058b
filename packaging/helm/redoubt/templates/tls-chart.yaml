{{/* tls.mode chart: Helm signs. No pod mounts the authority's key. A certificate stays until its names or authority change, or its last third begins. */}}
{{- if eq .Values.tls.mode "chart" }}
  {{- $name := include "redoubt.authoritySecret" . }}
  {{- $authority := (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- if and .Values.tls.authoritySecret (not (and $authority (hasKey $authority "tls.crt") (hasKey $authority "tls.key"))) }}
    {{- fail (printf "tls.authoritySecret: Helm finds no Secret %s with tls.crt and tls.key in namespace %s. Create it first; helm template needs --dry-run=server to see it." $name .Release.Namespace) }}
  {{- end }}
  {{- if not $authority }}
    {{- $made := genCAWithKey "Redoubt authority" 3650 (genPrivateKey "ecdsa") }}
    {{- $authority = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
  {{- end }}
  {{- if not .Values.tls.authoritySecret }}
    {{- include "redoubt.keptSecret" (dict "top" . "name" $name "type" "kubernetes.io/tls" "data" $authority) }}
  {{- end }}
  {{- /* Clients need the authority's certificate in their own namespaces. */}}
  {{- $spaces := list .Release.Namespace }}
  {{- range include "redoubt.roles" . | fromJson }}{{ $spaces = append $spaces (splitList "/" .serviceAccount | first) }}{{ end }}
  {{- range uniq $spaces }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "name" (printf "%s-ca" (include "redoubt.fullname" $))) | fromYaml | merge (dict "namespace" .) | toYaml | nindent 2 }}
data:
  ca.crt: {{ get $authority "ca.crt" | default (get $authority "tls.crt") | b64dec | quote }}
  {{- end }}
  {{- $signer := buildCustomCert (get $authority "tls.crt") (get $authority "tls.key") }}
  {{- $days := int .Values.tls.days }}
  {{- $now := now | unixEpoch | int64 }}

  {{- range $region := (include "redoubt.regions" . | fromJson).list }}
    {{- range (include "redoubt.certificates" (dict "top" $ "region" .) | fromJson).list }}
      {{- $old := lookup "v1" "Secret" $.Release.Namespace .secret }}
      {{- $data := $old.data }}
      {{- $request := list .names .addresses $days $signer.Cert | toJson | sha256sum }}
      {{- $renewAt := dig "metadata" "annotations" "redoubt/renew-at" "0" $old | int64 }}
      {{- if or (ge $now $renewAt) (ne $request (dig "metadata" "annotations" "redoubt/request" "" $old)) }}
        {{- $made := genSignedCertWithKey (first .names | trunc 64) .addresses .names $days $signer (genPrivateKey "ecdsa") }}
        {{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
        {{- $renewAt = add $now (mul $days 16 3600) }}
      {{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" $region "name" .secret) | nindent 2 }}
  annotations:
    redoubt/request: {{ $request | quote }}
    redoubt/renew-at: {{ $renewAt | quote }}
type: kubernetes.io/tls
data:
  ca.crt: {{ get $authority "ca.crt" | default (get $authority "tls.crt") }}
  tls.crt: {{ get $data "tls.crt" }}
  tls.key: {{ get $data "tls.key" }}
    {{- end }}
  {{- end }}
{{- end }}
