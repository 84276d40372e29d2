// An application's test of examples/chat and the manual's token cleanup, whose files it imports.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { pushMessage } from "./chat.mjs";
import { deleteDeadDevice } from "./cleanup.mjs";
import { newDevices, readInbox, uninstall } from "./devices.mjs";

const channels = ["apns", "fcm", "webpush"];
const user = randomUUID();
const kept = await newDevices();
const removed = await newDevices();
// Some iOS code prints tokens in uppercase, and the event must still match the stored one.
removed.apns[0].token = removed.apns[0].token.toUpperCase();

const rowsOf = (devices) => channels.map((channel) => ({ channel, ...devices[channel][0] }));
let rows = [...rowsOf(kept), ...rowsOf(removed)];
const messages = [];
const db = {
  hasRead: (_, message) => message.read,
  countUnread: () => messages.filter((message) => !message.read).length,
  listDevices: () =>
    Object.fromEntries(channels.map((name) => [name, rows.filter((row) => row.channel === name).map(({ channel, ...address }) => address)])),
  findDevice: (channel, address) => rows.find((row) => row.channel === channel && (row.token ?? row.endpoint) === address),
  deleteDevice: (device) => (rows = rows.filter((row) => row !== device)),
};

const get = async (path) => (await fetch(`http://127.0.0.1:8080/v1/${path}`)).json();

function save(conversation, text) {
  messages.push({ id: messages.length + 1, conversation, sender: "Ann", text, read: false });
  return messages.at(-1);
}

// push runs the job for a message. It returns the finished deliveries, or none if the job sent nothing.
async function push(message) {
  await pushMessage(db, user, message);
  for (;; await sleep(20)) {
    const { notifications } = await get(`notifications?key=chat/${message.id}/${user}`);
    const deliveries = notifications.flatMap((notification) => notification.deliveries);
    if (deliveries.every((delivery) => ["sent", "rejected", "suppressed"].includes(delivery.state))) return deliveries;
  }
}

const badgeOf = {
  apns: (payload) => payload.aps.badge,
  fcm: (payload) => payload.message.android.notification.notification_count,
  webpush: (payload) => payload.app_badge,
};

async function assertDisplayed(devices, want) {
  for (const channel of channels) {
    const inbox = await readInbox(devices[channel][0]);
    const got = inbox.map(({ body, payload, alerts }) => ({ body, badge: badgeOf[channel](payload), alerts }));
    assert.deepEqual({ channel, displayed: got }, { channel, displayed: want });
  }
}

// A push replaces the previous one of its conversation only.
const first = save("c_1", "Lunch?");
await push(first);
const late = save("c_1", "At noon?");
await push(save("c_1", "Or at one?"));
await push(save("c_2", "語".repeat(5000)));
const displayed = [
  { body: "Or at one?", badge: 3, alerts: 2 },
  { body: "語".repeat(199) + "…", badge: 4, alerts: 1 },
];
await assertDisplayed(kept, displayed);

// A retried job, a late job and a message that was read change nothing.
await push(first);
await push(late);
assert.deepEqual(await push(Object.assign(save("c_1", "Seen"), { read: true })), []);
await assertDisplayed(kept, displayed);
await assertDisplayed(removed, displayed);

// The cleanup deletes the uninstalled devices, and no others.
await uninstall(removed);
await push(save("c_1", "Hello?"));
const events = [];
for (let query = ""; rows.length > channels.length; await sleep(20)) {
  const page = await get(`events${query}`);
  for (const event of page.events) await deleteDeadDevice(db, event);
  events.push(...page.events);
  if (page.next_cursor) query = `?cursor=${page.next_cursor}`;
}
assert.deepEqual(rows, rowsOf(kept));
await assertDisplayed(kept, [{ body: "Hello?", badge: 5, alerts: 3 }, displayed[1]]);

// A device that registers again survives its old event, and gets pushes.
await uninstall({});
rows = rowsOf(removed).map((row) => ({ ...row, registered_at: new Date().toISOString() }));
for (const event of events) await deleteDeadDevice(db, event);
await push(save("c_1", "Welcome back"));
await assertDisplayed(removed, [{ body: "Welcome back", badge: 6, alerts: 3 }, displayed[1]]);

// A user with one kind of device gets a push, and one without any is skipped.
rows = rows.filter((row) => row.channel === "fcm");
assert.deepEqual((await push(save("c_1", ""))).map((delivery) => delivery.state), ["sent"]);
rows = [];
assert.deepEqual(await push(save("c_1", "Anyone?")), []);

console.log("chat passed");
