import type { Problem } from "./wire.ts";

/** The base of the three errors with which a call can fail. */
export abstract class NotifierError extends Error {}

/** The request is invalid or not allowed, and nothing was stored. Repeating it unchanged does not help. */
export class RejectedError extends NotifierError {
  override readonly name = "RejectedError";
  readonly status: number;
  readonly code: Problem["code"];
  /** The path of the invalid input, such as `data.lines[2].amount`. */
  readonly field: string | undefined;
  /** The whole response, with details such as the `id` of the notification whose key was reused. */
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(describeProblem(problem));
    this.status = problem.status;
    this.code = problem.code;
    this.field = problem.field;
    this.problem = problem;
  }
}

/** The call failed, but one of its attempts may have taken effect. Repeat it with the same idempotency key. */
export class MaybeStoredError extends NotifierError {
  override readonly name = "MaybeStoredError";
}

/** The server was unreachable or busy, or something else responded. Nothing was stored. */
export class UnavailableError extends NotifierError {
  override readonly name = "UnavailableError";
}

export function describeProblem({ code, field, detail }: Problem): string {
  return field ? `${code} (${field}): ${detail}` : `${code}: ${detail}`;
}
