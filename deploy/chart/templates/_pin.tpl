{{/*
The pin of a certificate in PEM: the SHA-256 digest of its DER form, in URL-safe base64 without padding.
Helm gives a digest only in hexadecimal, so this spells out its bits, and takes six of them for each character.
*/}}
{{- define "fivenines.pin" -}}
  {{- $body := index (splitList "-----" .) 2 }}
  {{- $digest := $body | nospace | b64dec | sha256sum }}

  {{- $bits := "" }}
  {{- range $digit := splitList "" $digest }}
    {{- $bits = printf "%s%04b" $bits (int (print "0x" $digit)) }}
  {{- end }}
  {{- /* Two more bits fill the last of the 43 characters. */}}
  {{- $bits = print $bits "00" }}

  {{- $alphabet := splitList "" "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" }}
  {{- range $six := regexFindAll ".{6}" $bits -1 }}
    {{- index $alphabet (int (print "0b" $six)) }}
  {{- end }}
{{- end }}
