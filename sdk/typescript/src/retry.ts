import { setTimeout as sleep } from "node:timers/promises";
import { describeProblem, MaybeStoredError, type NotifierError, RejectedError, UnavailableError } from "./errors.ts";
import type { Problem } from "./wire.ts";

/** One failed attempt. */
export interface Failure {
  error: Error;
  mayBeStored: boolean;
  transient: boolean;
  /** The delay in milliseconds that the server requested, or 0. */
  retryAfter: number;
}

/** Classifies a response that is not a success. `problem` is undefined if it did not come from notifier. */
export function responseFailure(status: number, problem: Problem | undefined, retryAfter = 0): Failure {
  const failed = status >= 500 || status === 408;
  const transient = failed || status === 429;
  let error: Error;
  if (problem === undefined) {
    error = new Error(`unexpected response ${status}: not from the notifier API`);
  } else {
    error = transient ? new Error(describeProblem(problem), { cause: problem }) : new RejectedError(problem);
  }
  return { error, mayBeStored: failed || status < 300, transient, retryAfter };
}

/** Tracks one request, or one item of a batch, across its attempts. */
export class Attempts {
  #mayBeStored = false;
  #last = new Error("the time ran out before the first attempt");

  /** Records a failure, and reports whether a retry can help. */
  record(failure: Failure): boolean {
    this.#mayBeStored ||= failure.mayBeStored;
    this.#last = failure.error;
    return failure.transient;
  }

  /** Returns the error of a request that will not be retried. */
  error(): NotifierError {
    const cause = this.#last;
    if (this.#mayBeStored) {
      return new MaybeStoredError(`the request may have been stored: ${cause.message}`, { cause });
    }
    return cause instanceof RejectedError ? cause : new UnavailableError(cause.message, { cause });
  }
}

const FIRST_DELAY = 50;
const MAX_DELAY = 5_000;
/** Node runs a timer with a longer delay at once. */
const MAX_TIMER = 2 ** 31 - 1;

/** The time that a call has left, and its exponential backoff. */
export class Deadline {
  readonly signal: AbortSignal | undefined;
  readonly #end: number;
  #delay = FIRST_DELAY;

  constructor(timeout: number, signal: AbortSignal | undefined) {
    signal?.throwIfAborted();
    this.signal = signal;
    this.#end = performance.now() + timeout;
  }

  /** The milliseconds left, or 0 once the call is aborted. */
  get remaining(): number {
    return this.signal?.aborted ? 0 : Math.max(0, this.#end - performance.now());
  }

  resetBackoff(): void {
    this.#delay = FIRST_DELAY;
  }

  /** Waits before a retry, and reports whether there is time for one. */
  async backOff(retryAfter: number): Promise<boolean> {
    const delay = Math.max(this.#delay / 2, retryAfter) + (Math.random() * this.#delay) / 2;
    this.#delay = Math.min(2 * this.#delay, MAX_DELAY);
    if (delay >= Math.min(this.remaining, MAX_TIMER)) return false;
    return sleep(delay, true, { signal: this.signal }).catch(() => false);
  }
}
