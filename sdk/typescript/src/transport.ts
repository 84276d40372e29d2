import http from "node:http";
import https from "node:https";
import { TLSSocket } from "node:tls";
import { urlToHttpOptions } from "node:url";
import { Attempts, Deadline, type Failure, responseFailure } from "./retry.ts";
import type { Problem } from "./wire.ts";

export interface NotifierOptions {
  /** The server's base URL. It defaults to `NOTIFIER_SERVER`, or else `http://127.0.0.1:8080`. */
  url?: string | undefined;
  /** It defaults to `NOTIFIER_API_KEY`. */
  apiKey?: string | undefined;
  /** The milliseconds that a call may take with all its retries. The default is 60,000. */
  timeout?: number | undefined;
  /** Replaces Node's global agent, for example to present a client certificate. */
  agent?: http.Agent | undefined;
}

export interface CallOptions {
  /** Replaces the client's timeout. */
  timeout?: number | undefined;
  signal?: AbortSignal | undefined;
}

export interface Request<T> {
  method: "GET" | "POST" | "DELETE";
  path: string;
  query?: Record<string, string | number | boolean | Date | undefined>;
  body?: string;
  headers?: Record<string, string>;
  /** The milliseconds for which the server may hold the response. */
  wait?: number;
  /** A member of every valid response. It tells notifier's JSON from a proxy's. */
  expect: keyof T & string;
}

export interface Success<T> {
  value: T;
  headers: http.IncomingHttpHeaders;
}

const ATTEMPT_TIMEOUT = 30_000;

/** Sends requests to one server. It never follows a redirect, which would reveal the API key and the message. */
export class Transport {
  readonly #server: http.RequestOptions;
  readonly #basePath: string;
  readonly #headers: Record<string, string> = { "content-type": "application/json" };
  readonly #timeout: number;

  constructor({ url, apiKey, timeout = 60_000, agent }: NotifierOptions) {
    const base = URL.parse((url ?? process.env.NOTIFIER_SERVER)?.trim() || "http://127.0.0.1:8080");
    if (base === null || !/^https?:$/.test(base.protocol) || base.search || base.hash) {
      throw new TypeError("invalid server URL: must be an HTTP or HTTPS URL without a query");
    }
    const key = (apiKey ?? process.env.NOTIFIER_API_KEY)?.trim();
    if (key) {
      http.validateHeaderValue("authorization", key);
      this.#headers.authorization = `Bearer ${key}`;
    }
    this.#server = { ...urlToHttpOptions(base), agent };
    this.#basePath = base.pathname.replace(/\/+$/, "");
    this.#timeout = timeout;
  }

  deadline({ timeout = this.#timeout, signal }: CallOptions): Deadline {
    return new Deadline(timeout, signal);
  }

  /** Sends an idempotent request, and retries it until it succeeds, is rejected or runs out of time. */
  async call<T>(request: Request<T>, options: CallOptions): Promise<Success<T>> {
    const deadline = this.deadline(options);
    const attempts = new Attempts();
    for (;;) {
      const result = await this.attempt(request, deadline);
      if ("value" in result) return result;
      result.mayBeStored &&= request.method !== "GET";
      if (!attempts.record(result) || !(await deadline.backOff(result.retryAfter))) throw attempts.error();
    }
  }

  attempt<T>(request: Request<T>, deadline: Deadline): Promise<Success<T> | Failure> {
    const { promise, resolve } = Promise.withResolvers<Success<T> | Failure>();
    const outgoing = (this.#server.protocol === "https:" ? https : http).request({
      ...this.#server,
      method: request.method,
      path: this.#basePath + request.path + encodeQuery(request.query),
      headers: { ...this.#headers, ...request.headers },
      signal: deadline.signal,
    });
    let connected = false;
    const fail = (error: Error): void => {
      const { socket } = outgoing;
      const untrusted = !connected && socket instanceof TLSSocket && Boolean(socket.authorizationError);
      resolve({ error, mayBeStored: connected, transient: !untrusted, retryAfter: 0 });
      outgoing.destroy();
    };
    outgoing.on("socket", (socket) => {
      connected = !socket.connecting;
      if (connected) return;
      socket.once(socket instanceof TLSSocket ? "secureConnect" : "connect", () => {
        connected = true;
      });
    });
    outgoing.on("error", fail);
    outgoing.on("response", (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", fail);
      response.on("end", () => resolve(parseResponse(request, response, Buffer.concat(chunks).toString())));
    });
    outgoing.end(request.body);
    const limit = Math.min(ATTEMPT_TIMEOUT + (request.wait ?? 0), deadline.remaining);
    const timer = setTimeout(() => fail(new Error("the request timed out")), limit);
    return promise.finally(() => clearTimeout(timer));
  }
}

function encodeQuery(query: Request<unknown>["query"] = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) parameters.set(name, value instanceof Date ? value.toISOString() : String(value));
  }
  return parameters.size > 0 ? `?${parameters}` : "";
}

function parseResponse<T>(request: Request<T>, response: http.IncomingMessage, text: string): Success<T> | Failure {
  const { statusCode: status = 0, headers } = response;
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase();
  const body = parseObject(text);
  if (status >= 200 && status < 300 && type === "application/json" && request.expect in body) {
    return { value: body as T, headers };
  }
  const problem = type === "application/problem+json" && "code" in body ? (body as Problem) : undefined;
  return responseFailure(status, problem, parseRetryAfter(headers["retry-after"] ?? ""));
}

/** Returns an empty object for any text that is not a JSON object or array. */
function parseObject(text: string): object {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

function parseRetryAfter(header: string): number {
  const delay = /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.now();
  return Number.isNaN(delay) ? 0 : Math.max(0, delay);
}
