// Sends a password reset: node request.mjs USER_ID EMAIL. See docs/guides/password-reset.md.
import { randomBytes, randomUUID } from "node:crypto";

const server = process.env.NOTIFIER_SERVER ?? "http://127.0.0.1:8080";
const apiKey = process.env.NOTIFIER_API_KEY;

async function sendReset(userId, email, token) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": `password-reset/${randomUUID()}` };
  if (apiKey) headers.Authorization = `Bearer ${apiKey}`;
  const response = await fetch(`${server}/v1/notifications`, {
    method: "POST",
    headers,
    body: JSON.stringify({ type: "password_reset", recipient: userId, to: { email }, data: { token } }),
    signal: AbortSignal.timeout(10_000),
  });
  if (!response.ok) throw new Error(`notifier returned ${response.status}: ${await response.text()}`);
  return response.json();
}

const [userId, email] = process.argv.slice(2);
const notification = await sendReset(userId, email, randomBytes(32).toString("base64url"));
console.log(notification.id);
