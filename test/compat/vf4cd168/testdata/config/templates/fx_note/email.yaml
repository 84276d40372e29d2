subject: Fixture
text: "{{.n}}"
