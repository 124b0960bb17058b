{{/* Credentials and root keys that you do not bring: generated once, and found again by every upgrade. */}}
{{- if and (include "redoubt.hasCredentials" .) (not .Values.credentials.existingSecret) }}
  {{- $name := include "redoubt.credentialsSecret" . }}
  {{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- if not $data }}
    {{- $id := printf "AKIA%s" (randBytes 10 | b64dec | b32enc) }}
    {{- $key := randBytes 30 }}
    {{- $line := printf "%s %s %s\n" $id $key .Values.credentials.account }}
    {{- $data = dict "credentials" (b64enc $line) "AWS_ACCESS_KEY_ID" (b64enc $id) "AWS_SECRET_ACCESS_KEY" (b64enc $key) }}
  {{- else if not (contains (printf " %s" .Values.credentials.account) (b64dec $data.credentials)) }}
    {{- fail (printf "The Secret %s has the key of another account than credentials.account. Set the former account again, or bring credentials.existingSecret." $name) }}
  {{- end }}
  {{- include "redoubt.keptSecret" (dict "top" . "name" $name "data" $data) }}
{{- end }}

{{- range (include "redoubt.regions" . | fromJson).list }}
  {{- if not (or .rootKeySecret (dig "keys" "root_key" "" .settings)) }}
    {{- $name := printf "%s-root-key" .set }}
    {{- $data := (lookup "v1" "Secret" $.Release.Namespace $name).data }}
    {{- if not $data }}
      {{- if lookup "v1" "ConfigMap" $.Release.Namespace (printf "%s-founded" .set) }}
        {{- fail (printf "Region %s was founded before, and a new root key would open none of its data. Put the Secret %s back, or name its copy in rootKeySecret." .name $name) }}
      {{- end }}
      {{- $data = dict "root.key" (printf "%s\n" (randBytes 48 | sha256sum) | b64enc) }}
    {{- end }}
    {{- include "redoubt.keptSecret" (dict "top" $ "region" . "name" $name "data" $data) }}
  {{- end }}
{{- end }}
