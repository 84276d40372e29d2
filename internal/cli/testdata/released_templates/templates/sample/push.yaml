title: "{{.content}}"
subtitle: "{{.date}}"
body: '{{join " " .numbers}}'
sound: default
badge: "{{index .numbers 1}}"
image: https://example.com/{{.date}}.png
url: https://example.com/?q={{.content}}
data: {android: "{{.numbers}}", locale: de}
