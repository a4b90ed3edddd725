import { PermanentError } from "../errors.js";
import { byteLength, stringifyResult } from "../wire.js";
import type { LeaseResult } from "./leases.js";

/** The cluster's default limits for a result. */
const MAX_BYTES = 1 << 20;
const MAX_DEPTH = 64;

/** Copies a handler's result as JSON. Throws a `PermanentError` if it cannot be serialized. */
export function snapshotResult(result: unknown): unknown {
  try {
    const json = stringifyResult(result);
    return json === undefined ? undefined : JSON.parse(json);
  } catch (cause) {
    throw new PermanentError("The handler succeeded, but its result cannot be stored as JSON.", { cause });
  }
}

/** Whether the cluster rejected an ack because of its result, so that a retry would only repeat the work. */
export function isResultRejected({ result, then }: Record<string, unknown>, { code, pointer }: LeaseResult): boolean {
  if (result === undefined || (code !== "invalid_request" && code !== "payload_too_large")) return false;
  if (!then || pointer === "/result") return true;
  // An error in the request as a whole names no field, so the cause may also be a follow-up job.
  return byteLength(JSON.stringify(result)) > MAX_BYTES || isUnreadable(result, 0);
}

/** Whether a value is nested too deeply, or has a lone surrogate. */
function isUnreadable(value: unknown, depth: number): boolean {
  if (typeof value === "string") return /\p{Surrogate}/u.test(value);
  if (typeof value !== "object" || value === null) return false;
  return depth >= MAX_DEPTH || Object.entries(value).some((entry) => entry.some((part) => isUnreadable(part, depth + 1)));
}
