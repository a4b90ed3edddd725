import { nodeProcess } from "../../settings.js";

type Emit = (event: string, ...args: any[]) => boolean;

const ownErrors = new WeakSet<object>();
const ignoredPromises = new WeakSet<object>();
let filter: Emit | undefined;

/**
 * Keeps an error that the worker throws into a handler from crashing the process through a promise that the handler awaits later
 * or never. The run has already recorded the error, so nothing is lost.
 */
export function tolerateUnhandled<T>(error: T): T {
  if (Object(error) === error) ownErrors.add(error as object);
  const process = nodeProcess() as { emit?: Emit } | undefined;
  const emit = process?.emit;
  if (!emit || emit === filter) return error;
  // A listener would disable Node's handling of all other rejections, and the application's listeners could still exit.
  process.emit = filter = function (this: unknown, event, ...args) {
    return consume(event, args) || emit.call(this, event, ...args);
  };
  return error;
}

function consume(event: string, [subject, origin]: any[]): boolean {
  switch (event) {
    case "unhandledRejection":
      if (!isOwn(subject)) return false;
      if (origin) ignoredPromises.add(origin);
      return true;
    case "rejectionHandled":
      return ignoredPromises.has(subject);
    // With --unhandled-rejections=strict, these events come first.
    case "uncaughtException":
    case "uncaughtExceptionMonitor":
      return origin === "unhandledRejection" && isOwn(subject);
    default:
      return false;
  }
}

/** `Promise.any` and Node's abortable functions wrap the errors that they receive. */
function isOwn(error: any): boolean {
  if (ownErrors.has(error)) return true;
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(isOwn);
  return error instanceof Error && error.name === "AbortError" && ownErrors.has(error.cause as object);
}
