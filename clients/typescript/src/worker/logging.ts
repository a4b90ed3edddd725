import type { Job } from "../types/jobs.js";
import type { LogDetails, Logger } from "../types/worker.js";

/** Prints only the messages, because the details would repeat them. */
export const consoleLogger: Logger = {
  warn: (message) => console.warn(message),
  error: (message) => console.error(message),
};

/** Returns the details of a message about a job. They omit the payload and the lease token, which must not reach a log. */
export function about({ id, queue, type, attempt, maxAttempts }: Job): LogDetails {
  return { job: { id, queue, type, attempt, maxAttempts } };
}

/** Describes anything that a handler can throw, with the causes of an error. The first line has the message. */
export function describeError(error: unknown, depth = 0): string {
  try {
    if (typeof error !== "object" || error === null) return String(error);
    const { stack, message, cause } = error as Partial<Error>;
    if (typeof stack !== "string") return JSON.stringify(error) ?? String(error);
    const text = stack.includes(message ?? "") ? stack : `${error}\n${stack}`;
    return cause === undefined || depth === 3 ? text : `${text}\nCaused by: ${describeError(cause, depth + 1)}`;
  } catch {
    return "The handler threw a value that cannot be converted to text.";
  }
}
