import { backoffMs, sleep } from "./async.js";
import { OutcomeUnknownError, RequestError, RequestFailedError, type RequestErrorDetails } from "./errors.js";
import { Diagnosis, isSuspicious, UNDELIVERABLE, type Probe } from "./http/diagnosis.js";
import { rootCause, type Exchange } from "./http/exchange.js";
import { GrowingTimeout, NodeWatch, PROBE_TIMEOUT_MS, ReadinessProbes } from "./http/failover.js";
import { fetchExchange } from "./http/fetch.js";
import { nodeExchange } from "./http/node.js";
import { RequestSlots, SLOTS } from "./http/slots.js";
import { isRequestScoped, requireAtLeast, resolveServers, resolveToken } from "./settings.js";
import type { ClientOptions } from "./types/client.js";
import { byteLength } from "./wire.js";
import { parseJson } from "./values.js";

const MAX_BODY_BYTES = 8 * 1024 * 1024;

/** A request that is safe to repeat, because it is a read, is naturally idempotent, or has an idempotency key. */
export interface ApiRequest {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string;
  body?: string;
  idempotencyKey?: string;
  /** The header that makes a write conditional. */
  condition?: Record<string, string>;
  traceparent?: string;
  /** Whether the request has the jobs of several callers. */
  isShared?: boolean;
  /** How long the server may hold the request before it responds. */
  waitMs?: number;
  /** For an enqueue that may wait for capacity, the path with which a full queue rejects it at once. */
  pathWithoutWait?: string;
  /** Whether each attempt has the shorter `urgentTimeout`. */
  isUrgent?: boolean;
  /** Whether the first attempt ignores a grown timeout, so that a repetition can recover a lost grant before it expires. */
  isNewPoll?: boolean;
  signal?: AbortSignal;
  /** Replaces the client's exchange. */
  exchange?: Exchange;
  /** The index of the server to try before the preferred one. */
  firstServer?: number;
  /** With a probe, a request that fails because of its content ends with the code `undeliverable`. */
  probe?: Probe;
  /** Called for each attempt that failed or was aborted, with whether it may have been applied. */
  onFailedAttempt?: (isAmbiguous: boolean) => void;
}

interface Failure extends RequestErrorDetails {
  message: string;
  ambiguous: boolean;
}

type Outcome = { value: unknown } | Failure;

/** Sends a request to each server in turn until one gives a final response. */
export class Transport {
  /** The `performance.now()` at which a node last responded. */
  lastResponseAt = performance.now();

  /**
   * The timeout of one attempt at an extension or a release. These requests are small and urgent, so they leave a dead connection
   * sooner than others do. A node without a leader still has time to respond, which shows that it is alive.
   */
  readonly urgentTimeout: GrowingTimeout;

  readonly #servers: string[];
  readonly #token: string | undefined;
  readonly #exchange: Exchange;
  readonly #probes: ReadinessProbes;
  readonly #slots: RequestSlots[];
  readonly #requestTimeout: GrowingTimeout;
  readonly #retryForMs: number;
  #preferred: number;

  constructor(options: ClientOptions) {
    this.#servers = resolveServers(options.servers);
    this.#token = resolveToken(options.token);
    this.#exchange = (options.fetch ? undefined : nodeExchange(this.#servers)) ?? fetchExchange(options.fetch);
    this.#probes = this.#createProbes();
    this.#slots = this.#servers.map(() => new RequestSlots());
    const maxTimeoutMs = requireAtLeast("requestTimeoutMs", options.requestTimeoutMs ?? 60_000, 1);
    this.#requestTimeout = new GrowingTimeout(options.requestTimeoutMs ?? 15_000, maxTimeoutMs);
    this.urgentTimeout = new GrowingTimeout(Math.min(5_000, maxTimeoutMs), maxTimeoutMs);
    this.#retryForMs = requireAtLeast("retryForMs", options.retryForMs ?? 5_000, 0);
    this.#preferred = Math.floor(Math.random() * this.#servers.length);
  }

  /** Returns the parsed response. Throws a `RequestError`, or the reason of the request's signal. */
  async send<T>(request: ApiRequest): Promise<T> {
    validate(request);
    const count = this.#servers.length;
    const probes = isRequestScoped ? this.#createProbes() : this.#probes;
    const timeout = this.#timeoutOf(request);
    let timeoutMs = 0;
    let first = (request.firstServer ?? this.#preferred) % count;
    let ambiguous: Failure | undefined;
    let deadline: number | undefined;
    let diagnosis: Diagnosis | undefined;
    for (let attempt = 0, moves = 0, pacedUntil = 0; ; attempt++) {
      request.signal?.throwIfAborted();
      const index = (first + attempt) % count;
      // Within a round, only a slow but ready server raises the timeout, so that an outage is reported sooner.
      if (index === first || probes.wasReady((first + attempt - 1) % count)) timeoutMs = timeout.currentMs;
      if (request.isNewPoll && deadline === undefined) timeoutMs = timeout.initialMs;
      const watch = count > 1 ? new NodeWatch(probes, index, moves) : undefined;
      const outcome = await this.#attemptInSlot(request, index, timeoutMs, watch);
      const replacement = watch?.replacement;
      if ("value" in outcome) {
        if (attempt > 0) this.#preferred = index;
        return outcome.value as T;
      }

      if (outcome.ambiguous && request.method !== "GET") ambiguous ??= outcome;
      request.onFailedAttempt?.(outcome.ambiguous);
      // The next call starts with another server, also if the caller gave up on this one because it did not respond.
      const final = outcome.status !== undefined && ((outcome.status >= 300 && outcome.status < 500) || outcome.status === 501);
      if (!final && this.#preferred === index) this.#preferred = replacement ?? (index + 1) % count;
      request.signal?.throwIfAborted();

      deadline ??= performance.now() + this.#retryForMs;
      if (replacement !== undefined && !final) {
        // A new round starts with the server that is known to be ready.
        [first, attempt, moves, pacedUntil] = [replacement, -1, moves + 1, 0];
        continue;
      }
      const { status, code } = outcome;
      const suspicious = status === undefined ? outcome.ambiguous && !isTimeout(outcome) : isSuspicious(status, code);
      if (request.probe && (suspicious || !final)) {
        diagnosis ??= new Diagnosis(request.probe);
        const delayMs = await diagnosis.record(index, suspicious, () => this.#passesProbe(request, index));
        if (diagnosis.isUndeliverable) throw undeliverable(outcome);
        if (delayMs !== undefined) {
          await sleep(delayMs, request.signal);
          continue;
        }
      }
      const roundContinues = attempt % count < count - 1;
      const round = attempt < pacedUntil ? 0 : Math.floor(attempt / count);
      let pauseMs = outcome.status === undefined && roundContinues ? 0 : backoffMs(round, 50, 2_000);
      // The first server may be the only one that is overloaded.
      if (outcome.code === "overloaded" && (attempt > 0 || !roundContinues))
        pauseMs = Math.max(pauseMs, outcome.retryAfterMs ?? 0);
      // Once all servers were tried, this delay replaces the backoff for a round, so a new leader is found soon.
      if (outcome.code === "no_leader" && outcome.retryAfterMs && attempt >= count - 1)
        [pauseMs, pacedUntil] = [outcome.retryAfterMs, attempt + count];
      if (final || (attempt >= count - 1 && performance.now() + pauseMs >= deadline)) throw toError(outcome, ambiguous);
      if (pauseMs > 0) await sleep(pauseMs, request.signal);
    }
  }

  #commonHeaders(): Record<string, string> {
    return this.#token === undefined ? {} : { Authorization: `Bearer ${this.#token}` };
  }

  #createProbes(): ReadinessProbes {
    return new ReadinessProbes(this.#servers.length, (index, signal) => this.#probe(this.#servers[index]!, signal));
  }

  async #probe(server: string, signal: AbortSignal): Promise<number> {
    const request = { method: "GET", server, path: "healthz/ready", headers: this.#commonHeaders(), body: undefined };
    const result = await this.#exchange({ ...request, isShared: true, timeoutMs: PROBE_TIMEOUT_MS, signal });
    return "error" in result ? 0 : result.status;
  }

  async #passesProbe({ method, path, probe, signal }: ApiRequest, index: number): Promise<boolean> {
    const request = { method, path, body: probe?.body, isShared: true, signal };
    const outcome = await this.#attempt(request, this.#servers[index]!, this.urgentTimeout.initialMs);
    return "value" in outcome || outcome.code === "invalid_request";
  }

  #timeoutOf(request: ApiRequest): GrowingTimeout {
    return request.isUrgent ? this.urgentTimeout : this.#requestTimeout;
  }

  /** The timeout starts again once the request has a slot, because a long wait would otherwise leave it too little time. */
  async #attemptInSlot(request: ApiRequest, index: number, timeoutMs: number, watch?: NodeWatch): Promise<Outcome> {
    const [server, slots] = [this.#servers[index]!, this.#slots[index]!];
    if (needsSlot(request)) {
      if (!slots.tryTake() && !(await slots.wait(timeoutMs, watch, request.signal))) {
        const message = `The request was not sent, because this client's ${SLOTS} connections to ${server} stayed busy.`;
        return { code: "unreachable", message, ambiguous: false };
      }
      try {
        // Only the server knows whether the queue is full. If it is, the enqueue is repeated and waits without a slot.
        const path = slots.areScarce ? request.pathWithoutWait : undefined;
        const outcome = await this.#timedAttempt(path ? { ...request, path, waitMs: 0 } : request, server, timeoutMs, watch);
        if (!path || "value" in outcome || outcome.code !== "queue_full") return outcome;
      } finally {
        slots.release(watch?.replacement);
      }
    }
    return this.#timedAttempt(request, server, timeoutMs, watch);
  }

  async #timedAttempt(request: ApiRequest, server: string, timeoutMs: number, watch?: NodeWatch): Promise<Outcome> {
    const { waitMs = 0 } = request;
    const waitEndsAt = performance.now() + waitMs;
    const outcome = await this.#attempt(request, server, timeoutMs + waitMs, watch);
    if ("value" in outcome || (isTimeout(outcome) && watch?.replacement === undefined))
      this.#timeoutOf(request).record(performance.now() - waitEndsAt);
    return outcome;
  }

  async #attempt(request: ApiRequest, server: string, timeoutMs: number, watch?: NodeWatch): Promise<Outcome> {
    const { method, path, body, isShared, signal, exchange = this.#exchange } = request;
    const headers = Object.assign(this.#commonHeaders(), request.condition);
    if (body !== undefined) headers["Content-Type"] = "application/json";
    if (request.idempotencyKey !== undefined) headers["Idempotency-Key"] = request.idempotencyKey;
    if (request.traceparent !== undefined) headers["traceparent"] = request.traceparent;
    const result = await exchange({ method, server, path, headers, body, isShared, timeoutMs, watch, signal });
    if ("error" in result) {
      const cause = rootCause(result.error);
      const message = `No response from ${server}: ${cause?.message ?? cause}`;
      return { code: "unreachable", message, cause: result.error, ambiguous: result.mayBeSent };
    }

    const { status, text } = result;
    const value = status === 204 ? {} : parseObject(text);
    const succeeded = status >= 200 && status < 300;
    if (!value || (!succeeded && typeof value.code !== "string")) {
      // Such a response comes from a proxy, which may have forwarded the request.
      const message = `${server} responded with status ${status}, but not in RaftQueue's format.`;
      return { code: "invalid_response", status, message, ambiguous: true };
    }
    this.lastResponseAt = performance.now();
    if (succeeded) return { value };
    const { code, retryAfterMs, jobId, errors, detail } = value;
    const ambiguous = status >= 500 && status !== 501 && status !== 503;
    return { code, status, retryAfterMs, jobId, errors, message: `${detail ?? "The request failed."} (${code})`, ambiguous };
  }
}

/** Whether a node refused the request for a reason that waiting does not fix. */
export function isRejection(error: unknown): error is RequestError & { status: number } {
  if (!(error instanceof RequestError) || error.status === undefined || error.code === "invalid_response") return false;
  return (error.status < 500 && error.status !== 429) || error.status === 501;
}

/**
 * A worker's requests must not wait behind enqueues, and long ones must not make enqueues wait. In an edge runtime, a call cannot
 * wait for one that belongs to another incoming request.
 */
function needsSlot({ path, pathWithoutWait, waitMs, exchange }: ApiRequest): boolean {
  return !isRequestScoped && (pathWithoutWait !== undefined || !(waitMs || exchange || path.startsWith("v1/leases")));
}

/** Rejects the requests whose failure would look like a broken connection, and therefore like an unknown outcome. */
function validate({ body = "", idempotencyKey }: ApiRequest): void {
  if (idempotencyKey !== undefined && !/^[ -~]{1,128}$/.test(idempotencyKey)) {
    throw new TypeError("An idempotency key must consist of 1 to 128 printable ASCII characters.");
  }
  if (body.length * 3 > MAX_BODY_BYTES && byteLength(body) > MAX_BODY_BYTES) {
    throw new RequestFailedError("The request is larger than 8 MiB. (payload_too_large)", {
      code: "payload_too_large",
      status: 413,
    });
  }
}

function isTimeout({ cause }: Failure): boolean {
  return (cause as Error | undefined)?.name === "TimeoutError";
}

function undeliverable({ message, cause }: Failure): RequestError {
  return new OutcomeUnknownError(`The request keeps failing while others succeed: ${message}`, { code: UNDELIVERABLE, cause });
}

function toError(last: Failure, ambiguous: Failure | undefined): RequestError {
  if (!ambiguous) return new RequestFailedError(last.message, last);
  const later = last.message === ambiguous.message ? "" : `; the last attempt: ${last.message}`;
  return new OutcomeUnknownError(`The request may have been applied. ${ambiguous.message}${later}`, last);
}

function parseObject(text: string): Record<string, any> | undefined {
  try {
    const value = parseJson(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
