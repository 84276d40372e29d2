// The errors that "npm run check" finds. This file is never run.
import { notifier } from "../src/app.ts";

const email = { key: "k", recipient: "u_42", to: { email: "ann@example.com" } };
const reminder = { ...email, data: { service: "shave", starts_at: "2027-03-14T09:30:00Z" } } as const;
const versioned = { entity: "booking-77", version: 1 };
const lines = [{ description: "Shave", amount: 12 }];
const attachments = [{ filename: "invoice.txt", content_type: "text/plain", content: Buffer.from("Shave") }];

notifier.send("login_code", { ...email, data: { code: "314159" } });
notifier.send("reminder", { ...reminder, ...versioned });
notifier.send("invoice", { ...email, data: { lines }, attachments });
notifier.sendBatch([
  { type: "reminder", ...reminder, ...versioned },
  { type: "reminder", key: "k", recipient: "u_42", ...versioned, cancel: true },
]);

// @ts-expect-error: unknown type
notifier.send("login", { ...email, data: { code: "314159" } });
// @ts-expect-error: unknown variable
notifier.send("login_code", { ...email, data: { code: "314159", name: "Ann" } });
// @ts-expect-error: missing variable
notifier.send("login_code", email);
// @ts-expect-error: a number for a string
notifier.send("login_code", { ...email, data: { code: 314159 } });
// @ts-expect-error: a value outside one_of
notifier.send("reminder", { ...reminder, ...versioned, data: { ...reminder.data, service: "perm" } });
// @ts-expect-error: unknown nested field
notifier.send("invoice", { ...email, data: { lines: [{ description: "Shave", amount: 12, tax: 2 }] }, attachments });
// @ts-expect-error: missing nested field
notifier.send("invoice", { ...email, data: { lines: [{ description: "Shave" }] }, attachments });
// @ts-expect-error: a channel that the policy lacks
notifier.send("reminder", { ...reminder, ...versioned, to: { sms: "+14155550123" } });
// @ts-expect-error: missing entity
notifier.send("reminder", reminder);
// @ts-expect-error: an entity without a version
notifier.send("login_code", { ...email, data: { code: "314159" }, entity: "login" });
// @ts-expect-error: missing attachment
notifier.send("invoice", { ...email, data: { lines } });
// @ts-expect-error: an attachment that the policy does not allow
notifier.send("reminder", { ...reminder, ...versioned, attachments });
// @ts-expect-error: a cancellation without a version
notifier.cancel("reminder", { key: "k", recipient: "u_42", entity: "booking-77" });
// @ts-expect-error: another type's data in a batch
notifier.sendBatch([{ type: "login_code", ...reminder }]);
