{{/* The key of the secret with a chart's password. .Chart.Name is the alias, if there is one. */}}
{{- define "common.passwordKey" -}}
{{ .Chart.Name }}-password
{{- end }}

{{/*
A password: .Values.password, or else the one that the release already has, or else a new one.
Include it once, as the content of the secret "common.passwordKey": each call can generate another.
*/}}
{{- define "common.password" -}}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "common.passwordKey" .) -}}
{{- if .Values.password -}}
{{ .Values.password }}
{{- else if $existing -}}
{{ $existing.data.value | b64dec }}
{{- else -}}
{{ randAlphaNum 32 }}
{{- end -}}
{{- end }}
