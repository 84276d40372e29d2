subject: "S {{.subject}}"
text: "T {{.text}} T"
html: |
  <p title="{{.page}}">{{.page}}</p><a href="https://example.com/?v={{.page}}">here</a><script>let v = {{.page}}</script>
from: "\"{{.sender}}\" <no-reply@example.com>"
reply_to: "{{.sender}} <help@example.com>"
