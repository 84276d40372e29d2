# A newsletter that the application renders. Set public_url in notifier.yaml, and write the placeholder
# as the whole href of a link:
#
#   <Link href="{{.unsubscribe_url}}" data-skip-in-text="true">Unsubscribe</Link>
#
# data-skip-in-text keeps the placeholder out of the text body, to which the template adds the link.
# "notifier check" cannot inspect your HTML, so send yourself a newsletter and test its link.
order: claim_first
channels: [email]
unsubscribe: true
data:
  subject: {filled: true}
  html: {filled: true, trusted_html: true}
  text: {filled: true}
