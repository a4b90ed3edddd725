import * as ownErrors from "../../errors.js";
import { byteLength, truncate } from "../../wire.js";

const MAX_MESSAGE_BYTES = 500;
const MAX_DATA_BYTES = 1_024;
const MAX_DEPTH = 4;

/** The type of a thrown value that is plain data, such as a string. */
const VALUE_TYPE = "$value";

/** The classes that every process has. Remembering others would make a replay depend on the worker that runs it. */
const BUILT_IN = { Error, AggregateError, DOMException, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError };
const PROTOTYPES = new Map<unknown, object>(
  Object.entries({ ...BUILT_IN, ...ownErrors }).map(([name, type]) => [name, type.prototype]),
);
const NAMES = new Map([...PROTOTYPES].map(([name, prototype]) => [prototype, name as string]));

export interface StoredError {
  type: string;
  message: string;
  /** The error's fields. If its class cannot be restored, `$extends` names the nearest base class that can. */
  data?: Record<string, unknown>;
}

/** Describes a thrown value. `isExact` is false if `rebuildError` loses anything but the stack. */
export function storeError(thrown: unknown): { stored: StoredError; isExact: boolean } {
  const error = Object(thrown);
  const text = error !== thrown ? String(thrown) : typeof error.message === "string" ? error.message : "";
  const message = truncate(text, MAX_MESSAGE_BYTES);
  if (sizeOf(thrown) <= MAX_DATA_BYTES) return { stored: { type: VALUE_TYPE, message, data: { value: thrown } }, isExact: true };

  let base = Object.getPrototypeOf(error);
  const known = NAMES.get(base);
  while (base && !NAMES.has(base)) base = Object.getPrototypeOf(base);
  const kept: [string, unknown][] = known ? [] : [["$extends", NAMES.get(base) ?? "Error"]];
  // The smallest fields come first, so that a response body does not displace a code.
  const fields = (error === thrown ? fieldsOf(error) : []).map((field) => ({ field, bytes: sizeOf(field) }));
  let totalBytes = 0;
  for (const { field, bytes } of fields.sort((a, b) => a.bytes - b.bytes)) {
    if ((totalBytes += bytes) <= MAX_DATA_BYTES) kept.push(field);
  }
  const type = known ?? truncate(String(error.constructor?.name), MAX_MESSAGE_BYTES);
  const stored = { type, message, data: kept.length > 0 ? Object.fromEntries(kept) : undefined };
  return { stored, isExact: known !== undefined && message === text && totalBytes <= MAX_DATA_BYTES };
}

export function isClassLost({ type, data }: StoredError): boolean {
  return type !== VALUE_TYPE && (data?.$extends !== undefined || !PROTOTYPES.has(type));
}

export function rebuildError({ type, message, data = {} }: StoredError): unknown {
  if (type === VALUE_TYPE) return data.value;
  const { $extends = type, ...fields } = data;
  const error =
    $extends === "DOMException"
      ? new DOMException(message, String(fields.name))
      : Object.setPrototypeOf(new Error(message), PROTOTYPES.get($extends) ?? Error.prototype);
  return Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
}

/** Returns an error with everything that it wraps as a cause or as an aggregate. */
export function withCauses(error: unknown): Set<unknown> {
  const all = new Set([error]);
  for (const each of all) {
    const { cause, errors } = Object(each);
    if (cause !== undefined) all.add(cause);
    if (Array.isArray(errors)) for (const inner of errors) all.add(inner);
  }
  return all;
}

/** Many classes define the usual fields on their prototype. */
function fieldsOf(error: Record<string, unknown>): [string, unknown][] {
  const names = new Set(["name", "code", "status", "cause", "errors", ...Object.keys(error)]);
  names.delete("stack");
  names.delete("message");
  if (!Object.hasOwn(error, "name") && error.name === NAMES.get(Object.getPrototypeOf(error))) names.delete("name");
  return [...names].map((name): [string, unknown] => [name, error[name]]).filter(([, value]) => value !== undefined);
}

/** A value that JSON would change, or that the cluster would reject, counts as too large. */
function sizeOf(value: unknown): number {
  return isPlain(value, 0) ? byteLength(JSON.stringify(value) ?? "") : MAX_DATA_BYTES + 1;
}

function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === "string") return !/\p{Surrogate}/u.test(value);
  if (value === null || value === undefined || typeof value === "boolean" || Number.isFinite(value)) return true;
  if (depth === MAX_DEPTH || !(Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype)) return false;
  return Object.entries(value).every((entry) => entry.every((part) => isPlain(part, depth + 1)));
}
