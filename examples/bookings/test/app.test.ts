import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { readInbox } from "@notifier/client/testing";
import { Pool } from "pg";
import { book, type Customer, cancel, move, notifier, pay, sendLoginCode } from "../src/app.ts";

const HOUR = 60 * 60 * 1000;
const wait = 60_000;

const db = new Pool({ connectionString: process.env.DATABASE_URL });
after(() => db.end());

function newCustomer(): Customer {
  const id = randomUUID();
  return { id, email: `${id}@example.com`, phone: `+1415555${randomInt(1000, 10_000)}` };
}

function inHours(hours: number): Date {
  return new Date(Date.now() + hours * HOUR);
}

/** Waits until the relay has forwarded a reminder, and a higher version has stopped it. */
async function awaitStale(key: string): Promise<void> {
  for (const end = Date.now() + wait; Date.now() < end; await sleep(50)) {
    if ((await notifier.getByKey(key))?.deliveries[0]?.reason === "stale") return;
  }
  assert.fail(`${key} is not stale`);
}

test("a login code arrives by SMS", async () => {
  const customer = newCustomer();
  const code = await sendLoginCode(customer, "sms");
  const [sms] = await readInbox({ address: customer.phone, wait });
  assert.equal(sms?.text, `${code} is your login code.`);
});

test("a moved booking gets only the new reminder", async () => {
  const customer = newCustomer();
  const id = await book(db, customer, "haircut", inHours(72));
  await move(db, id, inHours(20));
  await awaitStale(`booking/${id}/1`);
  const titles = (await readInbox({ address: customer.email, wait })).map((email) => email.title);
  assert.deepEqual(titles, ["Your haircut is coming up"]);
});

test("a moved and cancelled booking gets no reminder", async () => {
  const customer = newCustomer();
  const id = await book(db, customer, "shave", inHours(72));
  await move(db, id, inHours(96));
  await cancel(db, id);
  await awaitStale(`booking/${id}/1`);
  await awaitStale(`booking/${id}/2`);
  assert.deepEqual(await readInbox({ address: customer.email }), []);
});

test("an invoice is sent only if its payment commits", async () => {
  const customer = newCustomer();
  const paid = await book(db, customer, "haircut", inHours(72));
  const unpaid = await book(db, customer, "shave", inHours(73));
  const payment = randomUUID();
  await pay(db, paid, payment, [{ description: "Haircut", amount: 32.5 }]);
  await assert.rejects(pay(db, unpaid, payment, [{ description: "Shave", amount: 12 }]), /duplicate key/);

  const [invoice] = await readInbox({ address: customer.email, type: "invoice", wait });
  assert.match(invoice?.text ?? "", /Haircut: €32\.50/);
  assert.deepEqual(invoice?.attachments, ["invoice.txt"]);
  const outbox = await db.query("SELECT FROM notifier_outbox WHERE message->>'key' = $1", [
    `booking/${unpaid}/invoice`,
  ]);
  assert.equal(outbox.rowCount, 0);
});
