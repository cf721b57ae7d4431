{{- include "postgres-ha.completeValues" . -}}
{{- $name := .Chart.Name -}}
{{- $deployed := include "postgres-ha.deployed" . | fromJson -}}
{{- $single := eq (int .Values.replicas) 1 -}}
{{- $restore := dict "source" .Values.restore.from "time" .Values.restore.time -}}

{{- with .Values.archive }}
{{- if and .url .volume }}
{{- fail "archive.url and archive.volume exclude each other: remove one" }}
{{- else if and (or .url .volume) (not .passwordSecretName) }}
{{- fail "archive.passwordSecretName is required: name a secret with the password that encrypts the archive" }}
{{- else if and .url (not .credentialsSecretName) }}
{{- fail "archive.credentialsSecretName is required: name a secret with the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..." }}
{{- else if and $restore.time (not (or .url .volume)) }}
{{- fail "restore.time needs an archive: set archive.url or archive.volume as the origin does" }}
{{- else if and $restore.source (not $restore.time) }}
{{- fail "restore.from needs restore.time: set it to a time such as 2027-01-31T14:05:00Z, or to latest" }}
{{- end }}
{{- end }}

{{- if .Release.IsUpgrade }}
{{- $hasServers := lookup "v1" "Secret" .Release.Namespace (print $name "-api-password") }}
{{- if and $single $hasServers (not $deployed.single) }}
{{- fail "replicas cannot be lowered to 1, because the first server may lack the last commits: restore into a new release with one server" }}
{{- end }}
{{- if and $restore.time $hasServers (ne (toJson $restore) (toJson $deployed.restore)) }}
{{- fail (printf "restore.time only fills a new release. To replace this one's data, run: shoal run %s_%s-backup postgres-ha restore --time %s" .Release.Name $name (squote $restore.time)) }}
{{- end }}
{{- $restore = $deployed.restore | default $restore }}
{{- end }}

configs:
  {{ $name }}-settings:
    {{- $id := $deployed.id | default (randAlphaNum 8 | lower) }}
    {{- $archive := include "postgres-ha.archive" . | fromJson }}
    content: {{ dict "id" $id "single" $single "archive" $archive "restore" $restore | toJson | quote }}

secrets:
  {{ $name }}-password:
    content: {{ include "postgres-ha.password" (list . (print $name "-password") .Values.password) | quote }}
  {{- range $role, $password := .Values.passwords }}
  {{ $name }}-{{ $role }}-password:
    content: {{ include "postgres-ha.password" (list $ (print $name "-" $role "-password") $password) | quote }}
  {{- end }}
  {{- with .Values.archive }}
  {{- if or .url .volume }}
  {{ $name }}-archive-password: {external: true, name: {{ .passwordSecretName | quote }}}
  {{- end }}
  {{- if .url }}
  {{ $name }}-archive-credentials: {external: true, name: {{ .credentialsSecretName | quote }}}
  {{- end }}
  {{- end }}

{{- with .Values.archive.volume }}
volumes:
  {{ $name }}-archive: {external: true, name: {{ . | quote }}}
{{- end }}
