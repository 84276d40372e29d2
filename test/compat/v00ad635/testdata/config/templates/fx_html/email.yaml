subject: Fixture
text: "Unsubscribe: {{.unsubscribe_url}}"
html: "{{.n}}"
