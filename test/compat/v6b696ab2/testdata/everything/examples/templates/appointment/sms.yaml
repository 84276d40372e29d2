text: "Your appointment: {{.at}}, with {{.with}}."
