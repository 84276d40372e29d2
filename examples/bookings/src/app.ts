import { randomInt, randomUUID } from "node:crypto";
import { Notifier } from "@notifier/client";
import type { Pool, PoolClient } from "pg";
import type { Messages } from "./messages.ts";

export const notifier = new Notifier<Messages>();

export interface Customer {
  id: string;
  email: string;
  phone: string;
}

type Service = Messages["reminder"]["data"]["service"];
type Lines = Messages["invoice"]["data"]["lines"];

interface Booking {
  id: string;
  customer: string;
  email: string;
  service: Service;
  starts_at: Date;
  version: number;
}

const DAY = 24 * 60 * 60 * 1000;

/** Sends a login code directly, because the customer is waiting. The caller stores the code, and compares it later. */
export async function sendLoginCode(customer: Customer, by: "sms" | "email"): Promise<string> {
  const code = String(randomInt(1_000_000)).padStart(6, "0");
  await notifier.send("login_code", {
    key: `login/${randomUUID()}`,
    recipient: customer.id,
    to: by === "sms" ? { sms: customer.phone } : { email: customer.email },
    data: { code },
  });
  return code;
}

/** Creates a booking, and returns its ID. */
export function book(db: Pool, customer: Customer, service: Service, startsAt: Date): Promise<string> {
  return inTransaction(db, async (tx) => {
    const insert = "INSERT INTO bookings (customer, email, service, starts_at) VALUES ($1, $2, $3, $4) RETURNING *";
    const booking = await writeBooking(tx, insert, [customer.id, customer.email, service, startsAt]);
    await scheduleReminder(tx, booking);
    return booking.id;
  });
}

/** Moves a booking. The new version of its reminder replaces the old one. */
export function move(db: Pool, id: string, startsAt: Date): Promise<void> {
  return inTransaction(db, async (tx) => {
    const update = `UPDATE bookings SET starts_at = $2, version = version + 1
      WHERE id = $1 AND status = 'booked' RETURNING *`;
    await scheduleReminder(tx, await writeBooking(tx, update, [id, startsAt]));
  });
}

/** Cancels a booking and its reminder, even if the reminder is still in the outbox. */
export function cancel(db: Pool, id: string): Promise<void> {
  return inTransaction(db, async (tx) => {
    const update = `UPDATE bookings SET status = 'cancelled', version = version + 1
      WHERE id = $1 AND status = 'booked' RETURNING *`;
    await notifier.outbox(tx).cancel("reminder", identifyReminder(await writeBooking(tx, update, [id])));
  });
}

/** Records a payment. Its invoice is sent only if the transaction commits. */
export function pay(db: Pool, id: string, paymentId: string, lines: Lines): Promise<void> {
  return inTransaction(db, async (tx) => {
    const update = "UPDATE bookings SET status = 'paid' WHERE id = $1 AND status = 'booked' RETURNING *";
    const booking = await writeBooking(tx, update, [id]);
    const text = lines.map((line) => `${line.description}: EUR ${line.amount.toFixed(2)}\n`).join("");
    await notifier.outbox(tx).send("invoice", {
      key: `booking/${id}/invoice`,
      recipient: booking.customer,
      to: { email: booking.email },
      data: { lines },
      attachments: [{ filename: "invoice.txt", content_type: "text/plain", content: Buffer.from(text) }],
    });
    await tx.query("INSERT INTO payments (id, booking) VALUES ($1, $2)", [paymentId, id]);
  });
}

function scheduleReminder(tx: PoolClient, booking: Booking): Promise<void> {
  return notifier.outbox(tx).send("reminder", {
    ...identifyReminder(booking),
    to: { email: booking.email },
    data: { service: booking.service, starts_at: booking.starts_at.toISOString() },
    time_zone: "Europe/Paris",
    send_at: new Date(booking.starts_at.getTime() - DAY),
  });
}

function identifyReminder({ id, customer, version }: Booking) {
  return { key: `booking/${id}/${version}`, recipient: customer, entity: `booking-${id}`, version };
}

async function writeBooking(tx: PoolClient, statement: string, values: unknown[]): Promise<Booking> {
  const [booking] = (await tx.query<Booking>(statement, values)).rows;
  if (booking === undefined) throw new Error("the booking does not exist, or is already cancelled or paid");
  return booking;
}

async function inTransaction<T>(db: Pool, work: (tx: PoolClient) => Promise<T>): Promise<T> {
  const tx = await db.connect();
  try {
    await tx.query("BEGIN");
    const result = await work(tx);
    await tx.query("COMMIT");
    return result;
  } catch (error) {
    await tx.query("ROLLBACK");
    throw error;
  } finally {
    tx.release();
  }
}
