{{- range $region := (include "redoubt.regions" . | fromJson).list }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "region" . "name" .set) | nindent 2 }}
data:
  {{- /* For all five pods that there can be: a new pod finds its file whichever object Kubernetes sees first. */}}
  {{- range $i := until 5 }}
  {{ $region.set }}-{{ $i }}.conf: |
    {{- include "redoubt.config" (dict "top" $ "region" $region "number" $i) | trim | nindent 4 }}
  {{- end }}
  {{- with include "redoubt.issuer" $ }}
  {{- $files := "/var/run/secrets/kubernetes.io/serviceaccount" }}
  {{- $provider := dict "issuer" . "account" $.Values.credentials.account "audiences" (list "sts.amazonaws.com") }}
  {{- if not $.Values.serviceAccounts.discovery }}
  {{- $provider = merge $provider (dict "keys" "https://kubernetes.default.svc/openid/v1/jwks" "ca" (print $files "/ca.crt") "bearer_token_file" (print $files "/token")) }}
  {{- end }}
  providers.json: {{ dict "providers" (prepend ($.Values.serviceAccounts.otherProviders | default list) $provider) | toJson | quote }}
  {{- end }}
  claim-size: {{ include "redoubt.grownSize" (dict "top" $ "region" .) | quote }}
  {{- if $.Values.restartDegraded }}
  restart-degraded: ""
  {{- end }}
  {{- range uniq (.hold | default list) }}
  {{ $region.set }}-{{ . }}.hold: ""
  {{- end }}
{{- end }}
