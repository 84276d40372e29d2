subject: Order {{.id}}
locale: en
text: It arrives today.
text_layout: layout.txt
html_file: email.html
html_layout: layout.html
headers: {X-Order-Id: "{{.id}}"}
