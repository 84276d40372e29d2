# A template for one locale and one channel. It uses every function.
title: '{{upper .id}} {{lower .id}} {{trim .id}} {{.id | default "none"}} {{printf "%s" .id}} {{json .id}}'
body: >-
  {{if .items}}{{len .items}} {{join ", " .items}} {{index .items 0}} {{range slice .items 0 1}}{{.}}{{end}}{{end}}
  {{if and (eq 1 1) (ne 1 2) (lt 1 2) (le 1 2) (or (gt 1 2) (not (ge 1 2)))}}oui{{end}}
url: https://example.com/{{rawurl .id}}?q={{urlquery .id}}
