{{/* The redoubt.conf of one pod: (dict "top" $ "region" R "number" N). It does not depend on the number of nodes. */}}
{{- define "redoubt.config" -}}
{{- $values := .top.Values -}}
{{- $region := .region -}}
{{- $any := $values.ipv6 | ternary "[::]" "0.0.0.0" -}}
{{- $host := printf "%s-%d.%s" $region.set .number $region.domain -}}
{{- $own := printf "/run/redoubt/node-%d" .number -}}

{{- $api := dict "listen" (printf "%s:7400" $any) -}}
{{- if include "redoubt.hasCredentials" .top -}}
{{- $_ := set $api "credentials" "/run/redoubt/credentials" -}}
{{- else if not (dig "api" "administrators" "" $region.settings) -}}
{{- $_ := set $api "administrators" $values.credentials.account -}}
{{- end -}}
{{- if $values.tls.api -}}
{{- $api = merge $api (dict "tls_cert" "/run/redoubt/api/tls.crt" "tls_key" "/run/redoubt/api/tls.key") -}}
{{- else -}}
{{- $_ := set $api "allow_plain" true -}}
{{- end -}}

{{- $peers := dict -}}
{{- range (include "redoubt.regions" .top | fromJson).list -}}
{{- if and (ne .name $region.name) (not (and .witness $region.witness)) -}}
{{- $_ := set $peers .name (printf "%s%s-peer.%s.svc.%s:%d" (empty .witness | ternary "" "witness@") .set $.top.Release.Namespace $values.clusterDomain (int .peerService.port)) -}}
{{- end -}}
{{- end -}}
{{- range $name, $addresses := $values.peers -}}
{{- if not (and $region.witness (hasPrefix "witness@" (first $addresses))) -}}
{{- $_ := set $peers $name (join "," $addresses) -}}
{{- end -}}
{{- end -}}

{{- /* A site that replaces the first home has no identities. It asks another site, which knows where they have moved. */ -}}
{{- $home := include "redoubt.home" .top -}}
{{- if and $region.generation (eq $home $region.name) -}}
{{- range $name, $address := $peers }}{{ if and (eq $home $region.name) (not (hasPrefix "witness@" $address)) }}{{ $home = $name }}{{ end }}{{ end -}}
{{- end -}}

{{- $sections := dict
      "node" (dict "region" $region.name "data" "/var/lib/redoubt/data")
      "api" $api
      "identity" (dict "home" $home)
      "keys" (dict "root_key" "/run/redoubt/root.key")
      "peer" (dict "listen" (printf "%s:7500" $any) "address" (printf "%s:7500" $host)
                   "ca" (printf "%s/ca.crt" $own) "cert" (printf "%s/tls.crt" $own) "key" (printf "%s/tls.key" $own))
      "raft" (dict "listen" (printf "%s:7600" $any) "address" (printf "%s:7600" $host) "join_by_certificate" true)
      "metrics" (dict "listen" (printf "%s:7700" $any) "allow_plain" true)
      "peers" $peers -}}
{{- if not (include "redoubt.hasFormerImage" .top) }}{{ $_ := set $sections.peer "renew" false }}{{ end -}}
{{- if $region.witness -}}
{{- $_ := set $sections.node "witness" true -}}
{{- $sections = omit $sections "api" "identity" -}}
{{- else if include "redoubt.issuer" .top -}}
{{- $_ := set $sections.identity "web_providers" "/etc/redoubt/providers.json" -}}
{{- end -}}

{{- range $section, $settings := $region.settings -}}
{{- $into := get $sections $section | default dict -}}
{{- range $key, $value := $settings -}}
{{- if and (hasKey $into $key) (ne (printf "%s.%s" $section $key) "keys.root_key") -}}
{{- fail (printf "settings.%s.%s: the chart sets this itself. Leave it out; values.yaml has the values that change it." $section $key) -}}
{{- end -}}
{{- $_ := set $into $key $value -}}
{{- end -}}
{{- $_ := set $sections $section $into -}}
{{- end -}}

{{- range $section, $settings := $sections -}}
{{- if $settings -}}
[{{ $section }}]
{{ range $key, $value := $settings -}}
{{- if kindIs "string" $value -}}
{{- $quote := contains "\"" $value | ternary "'" "\"" -}}
{{- if contains $quote $value -}}
{{- fail (printf "settings.%s.%s: a value cannot hold both kinds of quotation marks." $section $key) -}}
{{- end -}}
{{ $key }} = {{ $quote }}{{ $value }}{{ $quote }}
{{ else -}}
{{ $key }} = {{ toJson $value }}
{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the pods get the credentials file. `helm upgrade --reuse-values` from a former chart has no credentials.enabled. */}}
{{- define "redoubt.hasCredentials" -}}
{{- if dig "enabled" true .Values.credentials }}true{{ end -}}
{{- end -}}
