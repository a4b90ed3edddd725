import type { CallOptions, WriteOptions } from "./client.js";
import type { AnyJobs, JobContent, JobOptions } from "./jobs.js";

interface CronTiming {
  /** A cron expression with five fields, or six if it starts with the second, or a macro such as `@daily`. */
  cron: string;
  /** Default: UTC. */
  timeZone?: string;
  /** Whether `either` or `both` of the day of the month and the day of the week must match. Default: `either`. */
  dayMatch?: "either" | "both";
  everyMs?: never;
  everyMonths?: never;
}

interface IntervalTiming {
  /** A fixed interval of at least 1,000, which counts from `startAt` if there is one. */
  everyMs: number;
  cron?: never;
  timeZone?: never;
  dayMatch?: never;
  everyMonths?: never;
}

interface MonthlyTiming {
  /** Runs on the day and at the wall time of `startAt`, or on the last day of a shorter month. Needs cluster version 5. */
  everyMonths: number;
  startAt: Date | string;
  /** Default: UTC, whatever the offset of `startAt` is. */
  timeZone?: string;
  cron?: never;
  dayMatch?: never;
  everyMs?: never;
}

export type NewSchedule<Jobs = AnyJobs> = (CronTiming | IntervalTiming | MonthlyTiming) & {
  queue: string;
  job: JobContent<Jobs> & Omit<JobOptions, "runAt" | "dependsOn" | "onDependencyFailure" | "ref">;
  /** The earliest time of a run. A string is in RFC 3339 format. Needs cluster version 5. */
  startAt?: Date | string;
  /** The schedule runs only before this time. Needs cluster version 5. */
  endAt?: Date | string;
  /** How many of the runs that are more than a minute late are made up for. Default: `all` with `everyMonths`, or else `one`. */
  missed?: "skip" | "one" | "all";
  /** Whether a run is enqueued while an earlier one is unfinished. Default: `allow`. */
  overlap?: "allow" | "skip";
};

/** A setting that is `null` is removed, and one that is absent is kept. */
export type ScheduleChanges = { [Name in Exclude<keyof NewSchedule, "queue" | "job">]?: NewSchedule[Name] | null } & {
  queue?: string;
  /** Replaces the payload of the job, which keeps its type and its options. */
  payload?: unknown;
};

/** A condition that does not hold fails the call with the code `version_mismatch`. Conditions need cluster version 5. */
export interface ScheduleWriteOptions extends WriteOptions {
  /** The condition that the schedule has this `etag` or, with `"*"`, that it exists. An explicit `undefined` is an error. */
  ifMatch?: string;
}

export interface PutScheduleOptions extends ScheduleWriteOptions {
  /** The condition that the schedule does not exist. */
  createOnly?: boolean;
}

export interface ListSchedulesOptions extends CallOptions {
  /** Selects the schedules whose names begin with this text. */
  prefix?: string;
  queue?: string;
}

export interface BackfillOptions extends ScheduleWriteOptions {
  /** The earliest time. A string is in RFC 3339 format. */
  from: Date | string;
  /** Only earlier times are enqueued. It must not be in the future. */
  to: Date | string;
  /** Returns the times, and enqueues nothing. */
  dryRun?: boolean;
}

export interface Backfill {
  /** The jobs, oldest first. In a dry run, they have no `id`. */
  jobs: { scheduledFor: string; id?: string }[];
  /** The schedule's `etag`. With that of a dry run as `ifMatch`, a backfill enqueues exactly what the dry run showed. */
  etag: string;
}

/** A schedule as the cluster stores it. Times are RFC 3339 strings in UTC. */
export interface Schedule {
  name: string;
  cron?: string;
  timeZone?: string;
  dayMatch?: "either" | "both";
  everyMs?: number;
  everyMonths?: number;
  startAt?: string;
  endAt?: string;
  queue: string;
  job: JobOptions & { type?: string; payload?: unknown };
  missed: "skip" | "one" | "all";
  overlap: "allow" | "skip";
  paused: boolean;
  /** The times of the next runs, of which there are up to five. */
  nextRuns: string[];
  /** Whether the schedule has had its last run before `endAt`. */
  ended?: boolean;
  /** Changes with the schedule's definition, but not with a run or a pause. It is absent before cluster version 5. */
  etag?: string;
  /** The id of the job that the schedule enqueued last. */
  lastJob?: string;
  /** The last run that was skipped because the queue rejected the job, or why the next runs cannot be computed. */
  lastError?: { at: string; code: string; detail: string };
  /** Whether the job's payload and headers are omitted because the token may not read them. */
  payloadHidden?: boolean;
}
