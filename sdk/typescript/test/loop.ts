// Sends messages one at a time for the benchmark in test/sdk, through the package or through a bare keep-alive client.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { json } from "node:stream/consumers";
import { Notifier } from "@notifier/client";

const [mode, count] = process.argv.slice(2);
const notifier = new Notifier();
const url = new URL("/v1/notifications", process.env.NOTIFIER_SERVER);
const send_at = new Date(Date.now() + 3_600_000).toISOString();

async function sendBare(message: object): Promise<void> {
  const request = http.request(url, { method: "POST", headers: { "content-type": "application/json" } });
  const [response] = (await once(request.end(JSON.stringify(message)), "response")) as [http.IncomingMessage];
  const body = await json(response);
  if (response.statusCode !== 202) throw new Error(JSON.stringify(body));
}

for (let i = 0; i < Number(count); i++) {
  const key = randomUUID();
  const message = { key, recipient: key, to: { email: "ann@example.com" }, data: { name: "Ann" }, send_at };
  await (mode === "bare" ? sendBare({ type: "note", ...message }) : notifier.send("note", message));
}
