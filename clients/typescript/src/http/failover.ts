import { detached } from "../async-context.js";
import { after } from "../async.js";

export const PROBE_TIMEOUT_MS = 10_000;
const PROBE_INTERVAL_MS = 1_500;
const CHECK_INTERVAL_MS = 250;
const MAX_SILENCE_MS = 1_000;
const MAX_RESULT_AGE_MS = 2_000;
const MEMORY_MS = 60_000;

/**
 * A timeout that grows to twice the longest recent duration of the work that it covers, so that work which is always slow still
 * completes. It returns to its initial value a minute after the work was last slow.
 */
export class GrowingTimeout {
  #grownMs = 0;
  #expiresAt = -Infinity;

  constructor(
    readonly initialMs: number,
    readonly maxMs: number,
  ) {}

  get currentMs(): number {
    return performance.now() < this.#expiresAt ? this.#grownMs : this.initialMs;
  }

  /** Records how long the work ran until it succeeded or timed out. */
  record(durationMs: number): void {
    const { currentMs } = this;
    if (durationMs < currentMs / 4) return;
    this.#grownMs = Math.min(Math.max(2 * durationMs, currentMs), this.maxMs);
    this.#expiresAt = performance.now() + MEMORY_MS;
  }
}

/** Returns a server's HTTP status, or 0 if there was no response. */
type Probe = (server: number, signal: AbortSignal) => Promise<number>;

interface State {
  pending?: AbortController;
  startedAt: number;
  result?: { status: number; endedAt: number; durationMs: number };
}

/** Probes the readiness of a client's servers while requests are waiting. All requests share the probes. */
export class ReadinessProbes {
  readonly #states: State[];
  readonly #probe: Probe;
  #watches = 0;

  constructor(count: number, probe: Probe) {
    this.#states = Array.from({ length: count }, () => ({ startedAt: -Infinity }));
    this.#probe = probe;
  }

  retain(): void {
    this.#watches++;
  }

  /** Aborts the probes when the last request has ended, because they would keep the process alive. */
  release(): void {
    if (--this.#watches === 0) for (const state of this.#states) state.pending?.abort();
  }

  /** Returns whether a recent probe found the server ready. */
  wasReady(server: number): boolean {
    const { result } = this.#states[server]!;
    return result?.status === 200 && performance.now() - result.endedAt < MAX_RESULT_AGE_MS;
  }

  /** Starts the probes that are due, and returns a ready server if this one is unready or silent. */
  findReplacement(server: number): number | undefined {
    const now = performance.now();
    const own = this.#refresh(server, now);
    // Other statuses, such as the 404 of a proxy that does not route the probe, say nothing about the node.
    const isUnready = own !== undefined && (own.status === 0 || own.status >= 500);
    const { pending, startedAt } = this.#states[server]!;
    const silenceMs = pending ? now - startedAt : 0;
    if (!isUnready && silenceMs < MAX_SILENCE_MS) return undefined;
    for (let offset = 1; offset < this.#states.length; offset++) {
      const other = (server + offset) % this.#states.length;
      const result = this.#refresh(other, now);
      // If the other server's probe was slow too, the cause is probably a blocked event loop or the network of this process.
      if (result?.status === 200 && (isUnready || silenceMs >= MAX_SILENCE_MS + 2 * result.durationMs)) return other;
    }
    return undefined;
  }

  /** Starts a probe if one is due, and returns the result of the last one if that is recent. */
  #refresh(server: number, now: number): State["result"] {
    const state = this.#states[server]!;
    if (!state.pending && now - state.startedAt >= PROBE_INTERVAL_MS) void detached(() => this.#run(server, state));
    return state.result && now - state.result.endedAt < MAX_RESULT_AGE_MS ? state.result : undefined;
  }

  async #run(server: number, state: State): Promise<void> {
    const { signal } = (state.pending = new AbortController());
    state.startedAt = performance.now();
    const status = await this.#probe(server, signal);
    const endedAt = performance.now();
    state.pending = undefined;
    if (!signal.aborted) state.result = { status, endedAt, durationMs: endedAt - state.startedAt };
  }
}

/**
 * Decides whether one attempt should stop waiting for its server. `moves` is how often the request has already left a server.
 * Each move doubles the time before the first probe, so that misleading probes cannot keep a slow request from completing.
 */
export class NodeWatch {
  /** The server on which to repeat the request, once the attempt has been told to leave. */
  replacement: number | undefined;

  constructor(
    readonly probes: ReadinessProbes,
    readonly server: number,
    readonly moves: number,
  ) {}

  /** Calls `leave` if the attempt should end. The caller must call the returned function once, when the attempt has ended. */
  start(leave: () => void): () => void {
    const check = () => {
      this.replacement = this.probes.findReplacement(this.server);
      if (this.replacement === undefined) cancel = after(CHECK_INTERVAL_MS, check);
      else leave();
    };
    let cancel = after(PROBE_INTERVAL_MS * 2 ** this.moves, check);
    this.probes.retain();
    return () => {
      cancel();
      this.probes.release();
    };
  }
}
