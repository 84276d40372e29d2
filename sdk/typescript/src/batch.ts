import { type NotifierError, RejectedError } from "./errors.ts";
import { type AnyRequest, encode } from "./message.ts";
import { Attempts, type Deadline, type Failure, responseFailure } from "./retry.ts";
import type { Transport } from "./transport.ts";
import type { BatchResponse, ItemResult, Notification } from "./wire.ts";

/** The result of one message of a batch. `error` is what `send` would have thrown. */
export type BatchResult = Stored | { ok: false; error: NotifierError };

interface Stored {
  ok: true;
  id: string;
  replayed: boolean;
  ignored: string[];
}

/** A message that has no final result yet. */
interface Item {
  index: number;
  body: string;
  bytes: number;
  attempts: Attempts;
}

// The server's limits. The size leaves room for the envelope and the commas.
const MAX_ITEMS = 1000;
const MAX_BYTES = (4 << 20) - 2 * MAX_ITEMS;

export async function sendBatch(transport: Transport, all: AnyRequest[], deadline: Deadline): Promise<BatchResult[]> {
  const results: BatchResult[] = [];
  let pending: Item[] = [];
  for (const [index, request] of all.entries()) {
    try {
      const body = encode(request);
      pending.push({ index, body, bytes: Buffer.byteLength(body), attempts: new Attempts() });
    } catch (error) {
      if (!(error instanceof RejectedError)) throw error;
      results[index] = { ok: false, error };
    }
  }
  const items = pending;
  while (pending.length > 0) {
    const retry: Item[] = [];
    let retryAfter = 0;
    for (const chunk of split(pending)) {
      if (deadline.remaining === 0) break;
      for (const [item, outcome] of await post(transport, chunk, deadline)) {
        if ("ok" in outcome) {
          results[item.index] = outcome;
          deadline.resetBackoff(); // a rate-limited batch that makes progress need not slow down
        } else if (item.attempts.record(outcome)) {
          retry.push(item);
          retryAfter = Math.max(retryAfter, outcome.retryAfter);
        }
      }
    }
    pending = retry.length > 0 && (await deadline.backOff(retryAfter)) ? retry : [];
  }
  for (const { index, attempts } of items) results[index] ??= { ok: false, error: attempts.error() };
  return results;
}

/** Groups items into requests. An item that is too large for a batch is alone in its group. */
function* split(items: Item[]): Generator<Item[]> {
  let chunk: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (chunk.length === MAX_ITEMS || (chunk.length > 0 && bytes + item.bytes > MAX_BYTES)) {
      yield chunk;
      chunk = [];
      bytes = 0;
    }
    chunk.push(item);
    bytes += item.bytes;
  }
  yield chunk;
}

/** Makes one attempt, and returns each item with its outcome. */
async function post(transport: Transport, chunk: Item[], deadline: Deadline): Promise<[Item, Stored | Failure][]> {
  const [first] = chunk;
  if (first !== undefined && first.bytes > MAX_BYTES) {
    const request = { method: "POST", path: "/v1/notifications", body: first.body, expect: "id" } as const;
    const result = await transport.attempt<Notification>(request, deadline);
    if (!("value" in result)) return [[first, result]];
    const { id, ignored = [] } = result.value;
    return [[first, { ok: true, id, ignored, replayed: result.headers["idempotent-replayed"] === "true" }]];
  }
  const body = `{"notifications":[${chunk.map((item) => item.body).join(",")}]}`;
  const request = { method: "POST", path: "/v1/batches", body, expect: "results" } as const;
  const result = await transport.attempt<BatchResponse>(request, deadline);
  return chunk.map((item, i) => [item, "value" in result ? parseItem(result.value.results[i]) : result]);
}

function parseItem({ id, replayed = false, ignored = [], error }: Partial<ItemResult> = {}): Stored | Failure {
  if (id !== undefined) return { ok: true, id, replayed, ignored };
  return responseFailure(error?.status ?? 200, error, (error?.retry_after ?? 0) * 1000);
}
