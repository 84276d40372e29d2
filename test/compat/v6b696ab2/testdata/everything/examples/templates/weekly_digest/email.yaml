subject: Your week {{.week}}
text: |
  Hello {{.name | default "reader"}},
  {{range .articles}}
  {{.title}}
  {{.url}}
  {{end}}
html: |
  <p>Hello {{.name | default "reader"}},</p>
  <ul>
  {{- range .articles}}
  <li><a href="{{.url}}">{{.title}}</a></li>
  {{- end}}
  </ul>
