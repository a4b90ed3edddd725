import type { LeaseResult, Verb } from "./leases.js";

/** The rejections that no retry can make valid. */
const PERMANENT_CODES = ["invalid_request", "payload_too_large", "job_not_found"];

export type OutcomeAction = "done" | "drop" | "repeatAfterDelay" | "repeatWithBackoff" | "failJob" | "failAttempt";

/** Decides what the worker does with the cluster's response to an outcome. The workers of all languages share this table. */
export function outcomeAction({ status, code = "", pointer = "", retryAfterMs }: LeaseResult): OutcomeAction {
  if (status === "ok") return "done";
  if (status === "lease_lost") return "drop";
  if (status === "not_applied" && retryAfterMs !== undefined) return "repeatAfterDelay";
  if (status !== "invalid" || code === "unauthorized") return "repeatWithBackoff";
  if (pointer === "/result" || pointer.startsWith("/result/")) return "failJob";
  return PERMANENT_CODES.includes(code) && !pointer.endsWith("/unique") ? "failJob" : "failAttempt";
}

export interface Outcome {
  verb: Exclude<Verb, "extend">;
  fields: Record<string, unknown>;
}

export const POSTPONED_REASON = "The worker shut down while the job's follow-up jobs waited for a quota.";
export const SNOOZE_REASON = "The handler snoozed the job.";
export const SHUTDOWN_REASON = "The worker shut down.";

/** The outcome of a handler that a shutdown has interrupted. Its job no longer expires, because part of the work may be done. */
export const SHUTDOWN: Outcome = { verb: "release", fields: { reason: SHUTDOWN_REASON, started: true } };

/** The outcome of a job whose batch handler was unwound because another job of the batch waits or retries a step. */
export const UNHANDLED: Outcome = { verb: "release", fields: { reason: "The job's ordered batch ended before it." } };
export const BATCH_INTERRUPTED: Outcome = {
  verb: "release",
  fields: { reason: "Another job of its batch began a wait or retries a step.", started: true },
};

export const CANCELLED: Outcome = { verb: "nack", fields: { error: "cancelled" } };

export function isSuccess({ verb }: Outcome): boolean {
  return verb === "ack" || verb === "reschedule";
}

/** Names what the handler has requested. The subject of a release that the worker makes on its own is `release`. */
export function subjectOf({ verb, fields }: Outcome): string {
  if (fields.dependsOn) return "wait";
  if (fields.awaitMessage) return "receive";
  return fields.started && fields.delayMs !== undefined ? "sleep or snooze" : verb;
}

/** Whether the outcome's follow-up jobs wait for a quota, which may take indefinitely. */
export function isPostponed(result: LeaseResult): boolean {
  return outcomeAction(result) === "repeatAfterDelay";
}

export function isRejected(result: LeaseResult): boolean {
  const action = outcomeAction(result);
  return action === "failJob" || action === "failAttempt";
}

/** Whether repeating the call at once would be pointless. */
export function isDefinite(result: LeaseResult): boolean {
  return outcomeAction(result) !== "repeatWithBackoff";
}
