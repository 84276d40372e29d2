// Sends one message for the table of faults in test/sdk, and prints the outcome.
import { MaybeStoredError, Notifier, RejectedError, UnavailableError } from "@notifier/client";

const [mode, key = "", name] = process.argv.slice(2);
const notifier = new Notifier();
const message = { key, recipient: key, to: { email: `${key}@example.com` }, data: { name } };

async function send(): Promise<{ replayed: boolean }> {
  if (mode === "single") return notifier.send("note", message);
  const [result] = await notifier.sendBatch([{ type: "note", ...message }]);
  if (!result?.ok) throw result?.error;
  return result;
}

try {
  console.log((await send()).replayed ? "replayed" : "stored");
} catch (error) {
  if (error instanceof RejectedError) console.log(`rejected: ${error.code} ${error.field ?? ""}`);
  else if (error instanceof MaybeStoredError) console.log("maybe stored");
  else if (error instanceof UnavailableError) console.log("not stored");
  else throw error;
}
