{{/* Adds what chart 1.0.0 lacks, because --reuse-values replaces values.yaml with the defaults of the installed chart. */}}
{{- define "postgres-ha.completeValues" -}}
{{- if and (not .Values.restore) (eq .Values.image "postgres-ha:1.0.0") }}
{{- $_ := set .Values "image" (print "postgres-ha:" .Chart.Version) }}
{{- end }}
{{- range $key, $defaults := include "postgres-ha.addedValues" . | fromYaml }}
{{- $_ := set $.Values $key (mergeOverwrite $defaults (get $.Values $key | default dict)) }}
{{- end }}
{{- end }}

{{- define "postgres-ha.addedValues" -}}
passwords: {superuser: "", replication: "", api: ""}
restore: {time: "", from: ""}
archive: {url: "", volume: "", passwordSecretName: offsite-password, credentialsSecretName: offsite-keys, region: "",
  ca: "", name: "", hour: 3, keepDays: 7, write: true, options: {}}
{{- end }}

{{/* The given password, or the one that the release already has under a key, or else a new one. Takes (list $ KEY GIVEN). */}}
{{- define "postgres-ha.password" -}}
{{- $existing := lookup "v1" "Secret" (first .).Release.Namespace (index . 1) -}}
{{- if last . -}}
{{ last . }}
{{- else if $existing -}}
{{ $existing.data.value | b64dec }}
{{- else -}}
{{ randAlphaNum 32 }}
{{- end -}}
{{- end }}

{{/* The release's deployed settings, as JSON. */}}
{{- define "postgres-ha.deployed" -}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace (print .Chart.Name "-settings") -}}
{{- if and $config .Release.IsUpgrade -}}
{{ $config.data.value }}
{{- else -}}
{}
{{- end -}}
{{- end }}

{{/* The archive's settings as the image reads them, as JSON. Subcharts of one release need different names. */}}
{{- define "postgres-ha.archive" -}}
{{- $name := ternary .Release.Name (print .Release.Name "_" .Chart.Name) (eq .Chart.Name "postgres-ha") -}}
{{- $archive := deepCopy .Values.archive -}}
{{ set $archive "name" ($archive.name | default $name) | toJson }}
{{- end }}

{{/* What each service with the command postgres-ha needs, except its lists of secrets and volumes. */}}
{{- define "postgres-ha.container" -}}
image: {{ .Values.image | quote }}
init: true
configs: [{source: {{ .Chart.Name }}-settings, target: /etc/postgres-ha.json}]
x-mounts:
  - {scratch: run, target: /run/postgresql, memory: true, size: 16M}
# etcd has no passwords, so applications are not on this network.
networks: [{{ .Chart.Name }}-cluster]
{{- end }}

{{/* Items for a service's secrets. */}}
{{- define "postgres-ha.archiveSecrets" -}}
{{- if or .Values.archive.url .Values.archive.volume }}
- {source: {{ .Chart.Name }}-archive-password, target: archive-password}
{{- end }}
{{- if .Values.archive.url }}
- {source: {{ .Chart.Name }}-archive-credentials, target: archive-credentials}
{{- end }}
{{- end }}
