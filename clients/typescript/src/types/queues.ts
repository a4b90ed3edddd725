import type { JobOptions, JobState } from "./jobs.js";

/** At most `permits` jobs start in any period of `perMs`. */
export interface Rate {
  permits: number;
  perMs: number;
  /** How many jobs may start at once. Default: a tenth of `permits`, but at least 1. */
  burst?: number;
}

type PerJobOption = "runAt" | "unique" | "dependsOn" | "onDependencyFailure" | "ref" | "external" | "state" | "error";

export interface QueueSettings {
  /** The options of the jobs that do not set them, and the lease duration of the workers that do not. */
  defaults?: Omit<JobOptions, PerJobOption> & { type?: string; leaseMs?: number };
  /** The maximum number of jobs that run at the same time, on all workers together. Default: no limit. */
  concurrency?: number;
  /** The maximum number of jobs of one group that run at the same time. Default: 1. */
  groupConcurrency?: number;
  rate?: Rate;
  /** The maximum number of unfinished jobs. Default: no limit. */
  maxJobs?: number;
  /** Whether an enqueue into a full queue fails with the code `queue_full` at once, or first waits. Default: `reject`. */
  onFull?: "reject" | "wait";
  /** The queue to which dead jobs are moved, except those that have a resume state or dependencies, or hold their group. */
  deadLetterQueue?: string;
  /** With `hold`, an ordered group waits at a dead job until it is retried, cancelled or deleted. Default: `continue`. */
  onDead?: "continue" | "hold";
  /** JSON pointers to the fields of the payload that make a job unique among the jobs of its type. */
  uniqueBy?: readonly string[];
  /** The maximum number of finished jobs that are retained. */
  keepFinished?: number;
}

/** A change of settings (RFC 7396). An absent setting stays as it is, `null` resets it, and objects are merged. */
export type QueueChanges = Patch<QueueSettings>;

type Patch<T> = T extends readonly unknown[] ? T : T extends object ? { [Key in keyof T]?: Patch<T[Key]> | null } : T;

export interface Queue {
  name: string;
  /** It is `null` only in the response to a change, if the node is short of memory for responses. */
  settings: QueueSettings | null;
  paused: boolean;
  counts: Record<JobState, number>;
  /** The number of scheduled jobs that wait for another attempt after a failure. */
  retrying: number;
  /** How long the oldest ready job has been due, or 0. */
  oldestReadyAgeMs: number;
  /** The longest time for which a job has been blocked by its group. Absent if no job is. */
  oldestGroupBlockedAgeMs?: number;
  /** Up to ten named limits that hold ready jobs back. */
  heldBy: { limit: string; jobs: number }[];
  /** The number of ordered groups that wait at a dead job. */
  heldGroups: number;
  /** The number of jobs that have succeeded with unread messages. */
  jobsWithUnreadMessages: number;
  enqueuedTotal: number;
  succeededTotal: number;
  failedTotal: number;
  /** Whether `defaults.headers` is omitted because the token may not read it. */
  payloadHidden?: boolean;
}

export interface LimitSettings {
  /** The maximum number of jobs that run at the same time. 0 lets none start. */
  concurrency?: number;
  rate?: Rate;
  /** Whether each shard counts by itself, or all shards count together. Default: `cluster`. */
  scope?: "shard" | "cluster";
}

export interface Limit extends LimitSettings {
  name: string;
  scope: "shard" | "cluster";
  /** The number of permits in use. It is absent for a name that ends in `*`. */
  running?: number;
}
