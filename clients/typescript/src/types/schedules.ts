import type { AnyJobs, JobContent, JobOptions } from "./jobs.js";

interface CronTiming {
  /** A cron expression with five fields, or six if it starts with the second, or a macro such as `@daily`. */
  cron: string;
  /** Default: UTC. */
  timeZone?: string;
  /** Whether `either` or `both` of the day of the month and the day of the week must match. Default: `either`. */
  dayMatch?: "either" | "both";
  everyMs?: never;
}

interface IntervalTiming {
  /** A fixed interval of at least 1,000. */
  everyMs: number;
  cron?: never;
  timeZone?: never;
  dayMatch?: never;
}

export type NewSchedule<Jobs = AnyJobs> = (CronTiming | IntervalTiming) & {
  queue: string;
  job: JobContent<Jobs> & Omit<JobOptions, "runAt" | "dependsOn" | "onDependencyFailure" | "ref">;
  /** How many of the runs that are more than a minute late are made up for. Default: `one`. */
  missed?: "skip" | "one" | "all";
  /** Whether a run is enqueued while an earlier one is unfinished. Default: `allow`. */
  overlap?: "allow" | "skip";
};

export interface Schedule {
  name: string;
  cron?: string;
  timeZone?: string;
  dayMatch?: "either" | "both";
  everyMs?: number;
  queue: string;
  job: JobOptions & { type?: string; payload?: unknown };
  missed: "skip" | "one" | "all";
  overlap: "allow" | "skip";
  paused: boolean;
  /** The times of the next five runs, as RFC 3339 strings. */
  nextRuns: string[];
  /** The id of the job that the schedule enqueued last. */
  lastJob?: string;
  /** The last run that was skipped because the queue rejected the job, or why the next runs cannot be computed. */
  lastError?: { at: string; code: string; detail: string };
  /** Whether the job's payload and headers are omitted because the token may not read them. */
  payloadHidden?: boolean;
}
