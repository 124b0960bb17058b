{{- with include "redoubt.declarations" . | fromJson }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "redoubt.metadata" (dict "top" $ "name" (printf "%s-apply" (include "redoubt.fullname" $))) | nindent 2 }}
data:
  apply.json: {{ include "redoubt.declarations" $ | quote }}
{{- end }}
{{- range .Values.extraObjects }}
---
{{ tpl (kindIs "string" . | ternary . (toYaml .)) $ }}
{{- end }}
