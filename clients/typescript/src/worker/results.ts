import { PermanentError } from "../errors.js";
import { stringifyResult } from "../wire.js";

/** Copies a handler's result as JSON. Throws a `PermanentError` if it cannot be serialized. */
export function snapshotResult(result: unknown): unknown {
  try {
    const json = stringifyResult(result);
    return json === undefined ? undefined : JSON.parse(json);
  } catch (cause) {
    throw new PermanentError("The handler succeeded, but its result cannot be stored as JSON.", { cause });
  }
}
