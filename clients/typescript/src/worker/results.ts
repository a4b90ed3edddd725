import { PermanentError } from "../errors.js";
import { copyResult } from "../values.js";

/** Copies a handler's result as JSON. A failure is a `PermanentError`, because a retry would repeat finished work. */
export function snapshotResult(result: unknown): unknown {
  try {
    return copyResult(result);
  } catch (cause) {
    throw new PermanentError(`The handler succeeded, but its result cannot be stored as JSON: ${cause}`, { cause });
  }
}
