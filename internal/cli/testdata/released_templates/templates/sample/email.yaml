subject: '{{"{{content}}"}} {{`}}{{include "email.html"}}`}}{{/* {{content}} */}} {{.date}}'
text: '{{range .numbers}}{{.}} {{json .}} {{printf "%v" .}} {{eq . 20}} {{if .}}set{{end}}; {{end}}{{printf "%.2f" (index .numbers 3)}}'
html: |
  <style>/* removed */ p { margin: 0 }</style><!-- removed -->
  <!--[if mso]><p>{{.content}}</p><![endif]-->
  <a href="https://example.com/{{.content}}?q={{.content}}">1 < 2 {{.content | default "x" | upper}}</a>
