import { PermanentError, StepError } from "../../errors.js";
import type { StepOptions } from "../../types/steps.js";
import { truncate } from "../../wire.js";
import { describeError } from "../logging.js";
import type { StoredFailure } from "./state.js";

const MAX_MESSAGE_LENGTH = 1_000;

/** The classes whose instances are usually told apart by their `name`. */
const GENERIC_CLASSES = ["Error", "DOMException", "PermanentError", "Object"];

/** Returns the `StepError` that an error is, or that it wraps as a cause or as an aggregate. */
export function findStepError(error: unknown): StepError | undefined {
  const all = new Set([error]);
  for (const each of all) {
    if (each instanceof StepError) return each;
    // A getter of an arbitrary thrown value could throw.
    const [cause, errors] = ["cause", "errors"].map((name) => Object.getOwnPropertyDescriptor(Object(each), name)?.value);
    all.add(cause);
    if (Array.isArray(errors)) for (const inner of errors) all.add(inner);
  }
  return undefined;
}

/** Whether another attempt of the step or the handler that threw `error` would be pointless. */
export function isPermanent(error: unknown): boolean {
  return error instanceof PermanentError || findStepError(error) !== undefined;
}

export function isDeclaredFinal(error: unknown, { finalErrors = [] }: StepOptions): boolean {
  const names = [typeOf(error), Object(error).name];
  for (let base = Object(error); (base = Object.getPrototypeOf(base));) names.push(base.constructor?.name);
  return finalErrors.some((type) => (typeof type === "string" ? names.includes(type) : error instanceof type));
}

export function recordOf(error: unknown): StoredFailure {
  const inner = findStepError(error);
  if (inner) return { type: inner.type, message: inner.message, details: inner.details };
  const { message } = Object(error);
  return {
    type: cut(typeOf(error)),
    message: cut(typeof message === "string" ? message : describeError(error)),
    details: error instanceof PermanentError ? error.details : undefined,
  };
}

function typeOf(error: unknown): string {
  const { constructor, name } = Object(error);
  const className = String(constructor?.name || "Object");
  // A bundler may have renamed this package's class.
  const isGeneric = GENERIC_CLASSES.includes(className) || constructor === PermanentError;
  return isGeneric && typeof name === "string" ? name : className;
}

function cut(text: string): string {
  return truncate(text.slice(0, MAX_MESSAGE_LENGTH), Infinity);
}
