subject: Your {{.service}} is coming up
text: We expect you on {{date .starts_at "long"}} at {{time .starts_at}}.
