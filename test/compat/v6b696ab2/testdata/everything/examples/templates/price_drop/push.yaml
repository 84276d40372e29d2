title: "{{.article}}"
body: "Now {{.price}}{{if .dropped_by}}, {{.dropped_by}} less than before{{end}}."
data:
  article_id: "{{.article_id}}"
