import type { Job } from "../types/jobs.js";

/** How long a worker does not lease after starting a suspect, whose crash would cost newly granted jobs an attempt. */
export const SUSPECT_PAUSE_MS = 1_000;

const REASON = "The job's last two leases expired, and this process is already running another such job.";

/** Whether the job may have killed its last two processes. An attempt that exceeds its timeout is `failed`, not `expired`. */
export function isSuspect({ failures, attempts = [] }: Job): boolean {
  if (failures < 2) return false;
  const ended = attempts.filter(({ outcome }) => outcome !== "running" && outcome !== "released");
  return ended.at(-1)?.outcome === "expired" && ended.at(-2)?.outcome === "expired";
}

/** The fields of the release of a suspect that must wait. The jitter keeps suspects from returning together. */
export function suspectRelease(): { reason: string; delayMs: number } {
  return { reason: REASON, delayMs: 1_000 + Math.floor(Math.random() * 1_000) };
}

/** Lets the workers of a process run one suspect at a time, so that a crash is charged to no other suspect. */
class Suspects {
  /** Stays set until the outcome has been reported, because the crash of the next suspect would lose it. */
  isRunning = false;
  readonly #releases = new Set<Promise<void>>();

  trackRelease(release: Promise<void>): Promise<void> {
    this.#releases.add(release);
    return release.finally(() => this.#releases.delete(release));
  }

  /** Also waits for the releases that begin before the caller yields, which are those of the same lease response. */
  async waitForReleases(): Promise<void> {
    do await Promise.allSettled(this.#releases);
    while (this.#releases.size > 0);
  }
}

export const suspects = new Suspects();
