// Sends one email, with retries: node send.mjs (Node 26 or later). See docs/guides/clients.md.
// Because a user may be waiting, send gives up after two seconds if notifier is down, and after about ten
// if it does not respond. Log the error, whose cause is the last failure.
import { setTimeout as sleep } from "node:timers/promises";

const server = process.env.NOTIFIER_SERVER ?? "http://127.0.0.1:8080";
const apiKey = process.env.NOTIFIER_API_KEY;

async function send(key, message) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": key };
  if (apiKey) headers.Authorization = `Bearer ${apiKey}`;
  const signal = AbortSignal.timeout(10_000);
  const request = { method: "POST", headers, body: JSON.stringify(message), signal };
  let cause;
  for (const delay of [0, 250, 750, 1000]) {
    if (signal.aborted) break;
    await sleep(delay);
    let response, text;
    try {
      response = await fetch(`${server}/v1/notifications`, request);
      text = await response.text();
    } catch (error) {
      cause = error; // no response: it may have been stored
      continue;
    }
    if (response.ok) return JSON.parse(text);
    cause = new Error(`notifier returned ${response.status}: ${text}`);
    if (response.status < 500 && ![408, 429].includes(response.status)) throw cause;
  }
  throw new Error(`notifier is unavailable: retry later with key ${key}`, { cause });
}

const stored = await send("order-102/shipped", {
  type: "order_shipped",
  recipient: "u_42",
  to: { email: "ann@example.com" },
  data: { order_id: "102", carrier: "DHL" },
});
console.log(stored.id, stored.state);
