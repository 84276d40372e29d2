import type { IncomingHttpHeaders } from "node:http";
import { Webhook } from "standardwebhooks";
import type { Event } from "./wire.ts";

/** An event webhook is not authentic, or is too old. Respond with 400. */
export class VerificationError extends Error {
  override readonly name = "VerificationError";
}

const MIN_SECRET_BYTES = 24;

/**
 * Returns the events of a webhook that was signed within five minutes of now. `body` must be exactly as received. Pass
 * two secrets during a rotation. Webhooks arrive at least once, so deduplicate events by `id`.
 */
export function verifyEvents(
  body: string | Uint8Array,
  headers: Headers | IncomingHttpHeaders,
  secret: string | readonly string[],
): Event[] {
  const verifiers = [secret].flat().map(newVerifier);
  const signed = (headers instanceof Headers ? Object.fromEntries(headers) : headers) as Record<string, string>;
  let cause: unknown;
  for (const verifier of verifiers) {
    try {
      return (verifier.verify(body, signed) as { events: Event[] }).events;
    } catch (error) {
      cause = error;
    }
  }
  throw new VerificationError("the event webhook has no valid signature", { cause });
}

/** The library accepts a key that is short enough to guess. */
function newVerifier(secret: string): Webhook {
  const key = Buffer.from((secret ?? "").replace(/^whsec_/, ""), "base64");
  if (key.length < MIN_SECRET_BYTES) {
    throw new TypeError(`invalid secret: must be whsec_ followed by at least ${MIN_SECRET_BYTES} bytes in base64`);
  }
  return new Webhook(key, { format: "raw" });
}
