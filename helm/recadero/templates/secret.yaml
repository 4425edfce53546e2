{{- include "recadero.secret" (dict "root" . "name" (include "recadero.fullname" .)) }}
