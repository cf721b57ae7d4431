{{/* The password that the release already has under a key, or else a new one. Takes (list $ KEY). */}}
{{- define "postgres-ha.password" -}}
{{- $existing := lookup "v1" "Secret" (first .).Release.Namespace (last .) -}}
{{- if $existing -}}
{{ $existing.data.value | b64dec }}
{{- else -}}
{{ randAlphaNum 32 }}
{{- end -}}
{{- end }}
