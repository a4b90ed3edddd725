/** The code of a request that keeps failing while its probe succeeds. */
export const UNDELIVERABLE = "undeliverable";

const PROBES_PER_FAILURE = 3;

/** These statuses describe the server or the token, or need no diagnosis. */
const UNRELATED_STATUSES = [401, 408, 413, 429, 501, 503, 504];

/** A request to the same endpoint that has no effect and none of the jobs' data. */
export interface Probe {
  body: string;
  /** Whether a wrong verdict would cost an attempt, so that more evidence is needed. */
  isCostly: boolean;
}

/** Whether the content of a request may have caused a response, which then comes from a bug, a proxy or a firewall. */
export function isSuspicious(status: number, code: string): boolean {
  if (UNRELATED_STATUSES.includes(status)) return false;
  return status >= 500 || code === "invalid_response" || (status === 403 && code !== "forbidden");
}

/** Distinguishes an undeliverable request from an outage. See "Requests that keep failing" in docs/internals/architecture.md. */
export class Diagnosis {
  readonly #maxFailures: number;
  readonly #unavailable = new Set<number>();
  #witness: number | undefined;
  #failures = 0;

  constructor({ isCostly }: Probe) {
    this.#maxFailures = isCostly ? 6 : 2;
  }

  get isUndeliverable(): boolean {
    return this.#failures >= this.#maxFailures;
  }

  /** Records a failed attempt. Returns the pause before the next one, or nothing if the usual rules for retries apply. */
  async record(server: number, suspicious: boolean, probe: () => Promise<boolean>): Promise<number | undefined> {
    if (suspicious && !this.#unavailable.has(server)) this.#witness ??= server;
    if (server !== this.#witness) return this.#witness === undefined ? undefined : 0;
    for (let i = 0; suspicious && this.#failures > 0 && i < PROBES_PER_FAILURE; i++) suspicious = await probe();
    if (suspicious) return 100 * this.#failures++;
    this.#unavailable.add(server);
    [this.#witness, this.#failures] = [undefined, 0];
    return undefined;
  }
}
