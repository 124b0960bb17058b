{{/* Not empty if pods can sign in with the tokens of their service accounts. */}}
{{- define "redoubt.issuer" -}}
{{- dig "serviceAccounts" "issuer" "" .Values.AsMap -}}
{{- end -}}

{{/* The roles of service accounts as JSON, {NAME: {serviceAccount, read}}. The role of External Secrets is one of them. */}}
{{- define "redoubt.roles" -}}
{{- $roles := dig "serviceAccounts" "roles" dict .Values.AsMap | deepCopy -}}
{{- with .Values.externalSecrets -}}
{{- if and .enabled .read -}}
{{- $account := printf "%s/%s-external-secrets" $.Release.Namespace (include "redoubt.fullname" $) -}}
{{- $_ := set $roles "external-secrets" (dict "serviceAccount" $account "read" .read) -}}
{{- end -}}
{{- end -}}
{{- toJson $roles -}}
{{- end -}}

{{/* The file for `redoubt apply`, as JSON: the value `apply`, and those roles. */}}
{{- define "redoubt.declarations" -}}
{{- $account := .Values.credentials.account -}}
{{- $issuer := include "redoubt.issuer" . | trimPrefix "https://" -}}
{{- $roles := dict -}}
{{- range $name, $role := include "redoubt.roles" . | fromJson -}}
{{- $subject := printf "system:serviceaccount:%s" (replace "/" ":" .serviceAccount) -}}
{{- $trust := dict "Effect" "Allow" "Action" "sts:AssumeRoleWithWebIdentity"
                   "Principal" (dict "Federated" (printf "arn:aws:iam::%s:oidc-provider/%s" $account $issuer))
                   "Condition" (dict "StringEquals" (dict (printf "%s:sub" $issuer) $subject)) -}}
{{- $resources := list -}}
{{- range .read }}{{ $resources = append $resources (printf "arn:aws:secretsmanager:*:%s:secret:%s*" $account .) }}{{ end -}}
{{- $read := dict "Effect" "Allow" "Action" (list "secretsmanager:GetSecretValue" "secretsmanager:DescribeSecret") "Resource" $resources -}}
{{- $_ := set $roles $name (dict "trust" (dict "Version" "2012-10-17" "Statement" (list $trust))
                                 "policies" (dict "read" (dict "Version" "2012-10-17" "Statement" (list $read)))) -}}
{{- end -}}
{{- $made := empty $roles | ternary dict (dict "accounts" (dict $account (dict "roles" $roles))) -}}
{{- mergeOverwrite $made (.Values.apply | default dict | deepCopy) | toJson -}}
{{- end -}}
