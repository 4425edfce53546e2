{{- include "recadero.validate" . -}}
{{- include "recadero.configMaps" (dict "root" . "name" (include "recadero.fullname" .)) }}
