import { RequestFailedError } from "./errors.js";
import type { ApiRequest } from "./transport.js";
import type { PutScheduleOptions, Schedule, ScheduleChanges } from "./types/schedules.js";
import { decodePayload, encodeJob, requireFinite, segment } from "./wire.js";

type Setting = Exclude<keyof ScheduleChanges, "queue" | "payload">;

const SETTINGS = Object.keys({
  cron: true,
  everyMs: true,
  everyMonths: true,
  timeZone: true,
  dayMatch: true,
  startAt: true,
  endAt: true,
  missed: true,
  overlap: true,
} satisfies Record<Setting, true>) as Setting[];

export const schedulePath = (name: string) => `v1/schedules/${segment(name)}`;

export function decodeSchedule(schedule: Schedule): Schedule {
  decodePayload(schedule.job);
  return schedule;
}

export function encodeSchedule({ job, ...settings }: { job?: { payload?: unknown } }): string {
  requireFinite(settings);
  return JSON.stringify({ ...settings, job: job && encodeJob(job) });
}

/** The client reads a long integer as a `bigint`, which a new payload must not contain. */
function withExactIntegers(value: unknown): unknown {
  if (typeof value === "bigint") return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(String(value));
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(withExactIntegers);
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, withExactIntegers(member)]));
}

/** Returns the whole definition of a schedule that was read, with some of its settings changed. */
export function encodeChangedSchedule(schedule: Schedule, { queue, payload, ...changes }: ScheduleChanges): string {
  const unknown = Object.keys(changes).find((name) => !(SETTINGS as string[]).includes(name));
  if (unknown !== undefined) throw new TypeError(`${unknown} cannot be updated. Pass queue, payload, ${SETTINGS.join(", ")}.`);
  if (schedule.payloadHidden) {
    const message = `Updating the schedule ${schedule.name} would remove its payload, which the token may not read.`;
    throw new RequestFailedError(message, { code: "forbidden" });
  }
  if (schedule.etag === undefined) {
    throw new RequestFailedError("Updating a schedule needs cluster version 5.", { code: "upgrade_required" });
  }
  const settings = SETTINGS.map((name) => [name, changes[name] === null ? undefined : (changes[name] ?? schedule[name])]);
  const job = { ...schedule.job, payload: payload === undefined ? withExactIntegers(schedule.job.payload) : payload };
  return encodeSchedule({ ...Object.fromEntries(settings), queue: queue ?? schedule.queue, job });
}

/** Returns a write with the condition of its options. */
export function scheduleWrite(
  method: ApiRequest["method"],
  path: string,
  options: PutScheduleOptions,
  body?: string,
): ApiRequest {
  const condition = conditionOf(options);
  if (options.createOnly && method !== "PUT") throw new TypeError("Only putSchedule takes createOnly.");
  // Without a key, the retry of a conditional write would fail because of its own first attempt. Other PUTs and DELETEs are
  // idempotent, and would only fill the cluster's table of keys.
  const { idempotencyKey = condition || method === "POST" ? crypto.randomUUID() : undefined, signal } = options;
  return { method, path, body, condition, idempotencyKey, signal };
}

function conditionOf(options: PutScheduleOptions): ApiRequest["condition"] {
  const { ifMatch, createOnly } = options;
  if (!("ifMatch" in options)) return createOnly ? { "If-None-Match": "*" } : undefined;
  if (createOnly) throw new TypeError("Pass either ifMatch or createOnly.");
  // An etag that is missing by accident must not make the write unconditional.
  if (typeof ifMatch !== "string" || !/^[!#-~]+$/.test(ifMatch)) {
    throw new TypeError(
      `ifMatch must be "*" or a schedule's etag, which needs cluster version 5, but is ${JSON.stringify(ifMatch)}.`,
    );
  }
  return { "If-Match": ifMatch === "*" ? ifMatch : `"${ifMatch}"` };
}
