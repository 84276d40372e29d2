subject: Reset your password
text: |
  To choose a new password, open this link within 30 minutes of your request:

  https://shop.example.com/reset?token={{.token}}

  If you did not request a reset, ignore this email.
