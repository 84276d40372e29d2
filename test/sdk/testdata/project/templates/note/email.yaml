subject: Note
text: Hello {{.name}}
