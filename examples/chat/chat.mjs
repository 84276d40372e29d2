// Pushes a chat message to all of a user's devices. Each push replaces the conversation's previous one, and
// sets the badge on the app's icon. Copy policies/ and templates/ to your project, and reload the server.
//
// Have your job queue call pushMessage a few seconds after you save a message. db stands for your own queries.
// Do not wait with send_at instead: content is rendered at acceptance, so the badge would show an old count.
// A delayed push also has an old count, so set the badge again when your app opens.
//
// To follow an unread push with an email, send an email type with send_at, and cancel it by its idempotency
// key when the user reads the message. With an outbox, delete the email's row first.
export async function pushMessage(db, user, message) {
  if (await db.hasRead(user, message)) return;
  // {apns: [{token, registered_at}], fcm: [{token, registered_at}], webpush: [{endpoint, keys, registered_at}]}
  const to = await db.listDevices(user);
  if (Object.values(to).flat().length === 0) return;
  const { conversation, sender, text } = message;
  const response = await fetch("http://127.0.0.1:8080/v1/notifications", {
    method: "POST",
    headers: { "Content-Type": "application/json", "Idempotency-Key": `chat/${message.id}/${user}` },
    body: JSON.stringify({
      type: "chat_message", recipient: user, to,
      entity: conversation, version: message.id, // an increasing integer, so that a late job cannot replace a newer push
      data: { conversation, sender, text, unread: await db.countUnread(user) },
    }),
  });
  const result = await response.json();
  // key_reused means that an earlier run of this job sent the push, with another count.
  if (!response.ok && result.code !== "key_reused") throw new Error(result.detail); // retry the job
}
