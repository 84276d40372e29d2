// These tests run under "notifier dev", in the project test/sdk/testdata/project.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { MaybeStoredError, Notifier, UnavailableError, VerificationError, verifyEvents } from "@notifier/client";
import { readInbox } from "@notifier/client/testing";

const notifier = new Notifier();
const wait = 30_000;
const send_at = new Date(Date.now() + 3_600_000);

function newMessage(recipient: string = randomUUID()) {
  return { key: randomUUID(), recipient, to: { email: `${recipient}@example.com` }, data: { name: "Ann" } };
}

test("a message arrives with its attachment, and can be read back", async () => {
  const message = { ...newMessage(), key: `a/b?c=d&e #${randomUUID()}`, data: { name: "Zoë 🎉" } };
  const attachments = [{ filename: "a.bin", content_type: "application/octet-stream", content: Uint8Array.of(0, 255) }];
  const { id, state } = await notifier.send("note", { ...message, attachments }, { wait });
  assert.equal(state, "sent");
  const [email] = await readInbox({ address: message.to.email, wait });
  assert.equal(email?.text?.trim(), "Hello Zoë 🎉");
  assert.deepEqual(email?.attachments, ["a.bin"]);
  assert.equal((await notifier.get(id)).attachments?.[0]?.size, 2);
  assert.equal((await notifier.getByKey(message.key))?.id, id);
  assert.equal(await notifier.getByKey("unknown"), undefined);
});

test("a cancellation stops lower versions in either order", async () => {
  const { recipient } = newMessage();
  const entity = "booking-77";
  const version = 2n ** 60n; // its neighbours are equal as numbers
  const send = (version: bigint) => notifier.send("note", { ...newMessage(recipient), entity, version, send_at });
  const early = await send(version - 2n);
  assert.equal((await notifier.cancel("note", { key: randomUUID(), recipient, entity, version })).state, "cancelled");
  const all = [early, await send(version - 1n)];
  const reasons = () => Promise.all(all.map(async ({ id }) => (await notifier.get(id)).deliveries[0]?.reason));
  assert.deepEqual(await reasons(), ["stale", "stale"]);
  all.push(await send(version + 1n));
  assert.deepEqual(await reasons(), ["stale", "stale", "scheduled"]);
});

test("a long batch keeps its order, and fails only its invalid items", async () => {
  const { recipient } = newMessage();
  const items = Array.from({ length: 1003 }, () => ({ type: "note", ...newMessage(recipient), send_at }));
  const invalid = new Map([
    [1, { key: "" }],
    [1002, { type: "unknown" }],
  ]);
  const results = await notifier.sendBatch(items.map((item, i) => ({ ...item, ...invalid.get(i) })));
  const failed = results.flatMap((result, i) => (result.ok ? [] : [`${i} ${result.error.message.split(" ")[0]}`]));
  assert.deepEqual(failed, ["1 key_required", "1002 unknown_type"]);
  assert.equal((await Array.fromAsync(notifier.search({ recipient }))).length, 1001);
  assert.deepEqual(await notifier.cancelMatching({ recipient }), { cancelled: 1001, too_late: 0, replaced: 0 });
  assert.deepEqual(await notifier.erase({ recipient }), { erased: 1001, in_flight: 0 });
});

test("cancelByKey stops a scheduled message", async () => {
  const message = { ...newMessage(), send_at };
  await notifier.send("note", message);
  assert.equal((await notifier.cancelByKey(message.key)).cancelled, 1);
});

test("a suppression blocks messages until it ends", async () => {
  const { recipient } = newMessage();
  const { id } = await notifier.suppress({ recipient, cause: "unsubscribe" });
  assert.equal((await notifier.send("note", newMessage(recipient), { wait })).state, "suppressed");
  assert.deepEqual(await Array.fromAsync(notifier.suppressions({ recipient }), (found) => found.id), [id]);
  await notifier.unsuppress(id);
  assert.equal((await notifier.send("note", newMessage(recipient), { wait })).state, "sent");
});

test("followEvents yields a message's event, and ends with its signal", async () => {
  const message = newMessage();
  await notifier.send("note", message);
  const found = new AbortController();
  const states: string[] = [];
  for await (const { events } of notifier.followEvents("", { signal: found.signal })) {
    states.push(...events.filter((event) => event.key === message.key).map((event) => event.state));
    if (states.length > 0) found.abort();
  }
  assert.deepEqual(states, ["sent"]);
});

test("values that JSON would drop are rejected", async () => {
  await assert.rejects(notifier.send("note", { ...newMessage(), send_at: new Date("soon") }), { field: "send_at" });
  await assert.rejects(notifier.send("note", { ...newMessage(), data: { name: Number.NaN } }), { field: "name" });
  await assert.rejects(notifier.cancelMatching({ type: "note", recipient: undefined }), { field: "recipient" });
});

test("the outbox rejects a row that could never be forwarded", async () => {
  const outbox = notifier.outbox({ query: () => assert.fail("the row was inserted") });
  await assert.rejects(outbox.send("note", { ...newMessage(), key: " " }), { code: "invalid", field: "key" });
  const data = { name: "n".repeat(256 << 10) };
  await assert.rejects(outbox.send("note", { ...newMessage(), data }), { code: "request_too_large" });
});

test("a call that is cut off may be stored, and one that cannot connect is not", async () => {
  const stop = new AbortController();
  const server = createServer((socket) => socket.on("data", () => stop.abort()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const hanging = new Notifier({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  await assert.rejects(hanging.send("note", newMessage(), { signal: stop.signal }), MaybeStoredError);
  server.close();
  const closed = new Notifier({ url: process.env.CLOSED_URL, timeout: 200 });
  await assert.rejects(closed.send("note", newMessage()), UnavailableError);
});

test("verifyEvents accepts only the server's own, recent webhooks", (t) => {
  const { body, headers, secret } = JSON.parse(process.env.WEBHOOK ?? "") as {
    body: string;
    headers: Record<string, string>;
    secret: string;
  };
  const other = `whsec_${Buffer.alloc(32).toString("base64")}`;
  assert.equal(verifyEvents(body, headers, secret)[0]?.key, "webhook");
  assert.equal(verifyEvents(Buffer.from(body), new Headers(headers), [other, secret])[0]?.key, "webhook");
  assert.throws(() => verifyEvents(body, headers, other), VerificationError);
  assert.throws(() => verifyEvents(`${body} `, headers, secret), VerificationError);
  assert.throws(() => verifyEvents(body, {}, secret), VerificationError);
  assert.throws(() => verifyEvents(body, headers, ""), TypeError);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 6 * 60_000 });
  assert.throws(() => verifyEvents(body, headers, secret), VerificationError);
});
