title: "T {{.title}}"
subtitle: "S {{.subtitle}}"
body: "B {{.body}}"
sound: "{{.sound}}"
image: "https://example.com/i.png?v={{.image | urlquery}}"
url: "https://example.com/?v={{.link | urlquery}}"
data: {datum: "{{.datum}}", list: ["{{.datum}}", {"in": "{{.datum}}"}], quoted: '{"v": "{{.quoted}}", "w": 1}'}
