from: "Orders <orders@example.com>"
reply_to: help@example.com, Desk <desk@example.com>
subject: Order {{.id}}
text: "It comes today. No more of these: {{.unsubscribe_url}}"
html: "<p>It comes today.</p>"
