import { byteLength, truncate } from "../wire.js";

const MAX_MESSAGE_BYTES = 16 * 1024;

/** Less than the 64 KiB that a job keeps, so that the line that reports dropped lines is kept too. */
const MAX_WAITING_BYTES = 63 * 1024;
const LINE_OVERHEAD_BYTES = 16;

interface Line {
  at: string;
  level: string;
  message: string;
}

/**
 * The log lines that the cluster has not confirmed. A batch is sent unchanged until it is confirmed, and precedes newer lines in
 * the job's outcome, so that the cluster recognizes the lines that it already has.
 */
export class LogBuffer {
  #batch: Line[] = [];
  #waiting: Line[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #earliestMs = 0;

  get isEmpty(): boolean {
    return this.#batch.length + this.#waiting.length === 0;
  }

  /** Adds a line, and drops the oldest waiting lines if there are more than the job would keep. */
  add(message: string, level: string): void {
    this.#earliestMs = Math.max(this.#earliestMs, Date.now());
    const line = { at: new Date(this.#earliestMs).toISOString(), level, message: truncate(message, MAX_MESSAGE_BYTES) };
    this.#waiting.push(line);
    for (this.#waitingBytes += sizeOf(line); this.#waitingBytes > MAX_WAITING_BYTES; this.#dropped++) {
      this.#waitingBytes -= sizeOf(this.#waiting.shift()!);
    }
  }

  /** Returns the lines for an extension. Call `confirm` if it succeeds. */
  nextBatch(): Line[] | undefined {
    return this.#batch.length > 0 ? this.#batch : this.finalBatch();
  }

  confirm(lines: Line[]): void {
    const confirmed = new Set(lines);
    this.#batch = this.#batch.filter((line) => !confirmed.has(line));
  }

  /** Returns all unconfirmed lines. */
  finalBatch(): Line[] | undefined {
    if (this.#dropped > 0) {
      const message = `${this.#dropped} lines were dropped because they were written faster than they could be sent.`;
      this.#waiting.unshift({ at: this.#waiting[0]!.at, level: "warning", message });
    }
    this.#batch = [...this.#batch, ...this.#waiting];
    this.#waiting = [];
    this.#waitingBytes = this.#dropped = 0;
    this.#earliestMs++; // An equal line in the next batch must not look like a repeated one.
    return this.#batch.length > 0 ? this.#batch : undefined;
  }
}

function sizeOf(line: Line): number {
  return LINE_OVERHEAD_BYTES + byteLength(line.level) + byteLength(line.message);
}
