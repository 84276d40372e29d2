// Verifies and prints notifier's events. See docs/guides/password-reset.md.
import { createHmac, timingSafeEqual } from "node:crypto";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

const maxAgeSeconds = 300;
const maxBytes = 1 << 20;

const secret = process.env.EVENTS_SECRET;
if (!secret) throw new Error("set EVENTS_SECRET to the content of events.secret");

// body must be the bytes as received, not JSON that was parsed and encoded again.
function isAuthentic(secret, headers, body) {
  const timestamp = headers["webhook-timestamp"];
  const isRecent = Math.abs(Date.now() / 1000 - Number(timestamp)) <= maxAgeSeconds;
  const hmac = createHmac("sha256", Buffer.from(secret.replace(/^whsec_/, ""), "base64"));
  hmac.update(`${headers["webhook-id"]}.${timestamp}.`).update(body);
  const expected = Buffer.from(`v1,${hmac.digest("base64")}`);
  const signatures = (headers["webhook-signature"] ?? "").split(" ").map((s) => Buffer.from(s));
  return isRecent && signatures.some((s) => s.length === expected.length && timingSafeEqual(s, expected));
}

// Returns the response's status. After any status but 2xx, notifier retries.
async function handleWebhook(request) {
  if (Number(request.headers["content-length"] ?? Infinity) > maxBytes) return 413;
  const body = await buffer(request);
  if (!isAuthentic(secret, request.headers, body)) return 401;
  for (const event of JSON.parse(body).events) {
    console.log("event", event.type, event.state, event.key);
  }
  return 204;
}

createServer(async (request, response) => {
  try {
    response.statusCode = await handleWebhook(request);
  } catch (error) {
    console.error(error);
    response.statusCode = 500;
  }
  response.end();
}).listen(process.env.PORT ?? 8000, "127.0.0.1");
