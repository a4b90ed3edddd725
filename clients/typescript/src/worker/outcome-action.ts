import type { LeaseResult } from "./leases.js";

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
