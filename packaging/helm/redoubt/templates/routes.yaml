{{/* Both routes lead to the Service over all regions. They pass TLS through, so that no proxy sees a secret. */}}
{{- $name := include "redoubt.fullname" . }}
{{- $endpoint := include "redoubt.endpointValues" . | fromJson }}
{{- $metadata := include "redoubt.metadata" (dict "top" . "name" $name) }}
{{- with $endpoint.ingress }}
{{- if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- $metadata | nindent 2 }}
  {{- $passing := $.Values.tls.api | ternary (dict "nginx.ingress.kubernetes.io/ssl-passthrough" "true" "haproxy.org/ssl-passthrough" "true") dict }}
  annotations: {{ merge (.annotations | default dict) $passing | toJson }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .tlsSecret }}
  tls: [{hosts: {{ toJson $endpoint.hosts }}, secretName: {{ . }}}]
  {{- end }}
  rules:
    {{- range $endpoint.hosts }}
    - host: {{ quote . }}
      http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: {{ $name }}, port: {name: api}}}}]
    {{- end }}
{{- end }}
{{- end }}
{{- with $endpoint.gateways }}
---
apiVersion: gateway.networking.k8s.io/{{ $.Values.tls.api | ternary ($.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/TLSRoute" | ternary "v1" "v1alpha2") "v1" }}
kind: {{ $.Values.tls.api | ternary "TLSRoute" "HTTPRoute" }}
metadata:
  {{- $metadata | nindent 2 }}
spec:
  parentRefs: {{ toJson . }}
  hostnames: {{ toJson $endpoint.hosts }}
  rules:
    - backendRefs: [{name: {{ $name }}, port: {{ $endpoint.service.port }}}]
{{- end }}
