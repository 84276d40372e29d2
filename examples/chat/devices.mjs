// Test helpers that create an iPhone, an Android phone and a browser in the simulator, read their
// notifications, and uninstall the app. See docs/guides/testing.md.
//
// A push that replaces another adds no message to the inbox, so poll until the message has the new body.
// The badge is in the message's payload: aps.badge on apns, message.android.notification.notification_count
// on fcm, and app_badge on webpush.
//
// To test the deletion of dead tokens, enable the event feed, call uninstall, send another push, and pass the
// feed's events to your handler. Also send to a working device on each channel, because an account that
// rejects nearly everything stops reporting tokens as dead. uninstall({}) clears the faults.
import { randomBytes } from "node:crypto";

// notifier dev sets NOTIFIER_SERVER. For a separate simulator, set SIMULATOR_URL.
const simulator = `${process.env.SIMULATOR_URL ?? process.env.NOTIFIER_SERVER ?? "http://127.0.0.1:8080"}/_simulate`;
const addressOf = (device) => device.token ?? device.endpoint;

// The result is a request's "to". Tokens can be invented, but a browser's subscription cannot.
export async function newDevices() {
  const registered_at = new Date().toISOString();
  const phone = () => ({ token: randomBytes(32).toString("hex"), registered_at });
  const subscription = await (await fetch(`${simulator}/webpush/subscribe`, { method: "POST" })).json();
  return { apns: [phone()], fcm: [phone()], webpush: [{ ...subscription, registered_at }] };
}

// Returns what a device displays, after waiting up to five seconds if that is nothing.
export async function readInbox(device) {
  const query = new URLSearchParams({ address: addressOf(device), wait: "5s" });
  return (await fetch(`${simulator}/inbox?${query}`)).json();
}

// The request replaces all faults, so do not call this from parallel tests.
export async function uninstall(devices) {
  const faults = Object.values(devices).flat().map((device) => ({ kind: "dead_token", address: addressOf(device) }));
  await fetch(`${simulator}/faults`, { method: "PUT", body: JSON.stringify(faults) });
}
