// Sends emails that your application renders, here with React Email. Copy policies/ and templates/ to your
// project, and send the result of emailData as a request's data. notifier does not escape trusted_html, so
// your application must escape any user input in it. React does so by default.
// Gmail hides HTML beyond about 102 kB behind a link.
//
// Give each email an idempotency key that survives retries, such as the job's ID with the recipient. A retried
// job that renders other content, such as a new signed URL, gets 422 key_reused. Treat that as success, because
// a new key would send a second email. The recipient gets the first version, so keep its link valid.
import { render, toPlainText } from "@react-email/render";

export async function emailData(subject, element) {
  const html = await render(element);
  return { subject, html, text: toPlainText(html) };
}
