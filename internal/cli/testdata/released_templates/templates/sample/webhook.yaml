body: {numbers: "{{.numbers}}", html_file: email.html, html: "{{.content}}"}
