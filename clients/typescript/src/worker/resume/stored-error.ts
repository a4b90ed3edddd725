import * as ownErrors from "../../errors.js";
import { byteLength, truncate } from "../../wire.js";

const MAX_MESSAGE_BYTES = 500;
const MAX_DATA_BYTES = 1_024;
const MAX_DEPTH = 4;
const MAX_CAUSES = 2;
const MAX_LOST_NAMES = 16;
const MAX_NAME_BYTES = 64;

/** The losses that get no accessor, because they are not fields or because `console.log` reads them. */
const UNGUARDED = ["class", "name", "message", "cause", "errors"];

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
  data?: Record<string, unknown> & { $cause?: StoredError };
  /** What `rebuildError` cannot restore exactly: "class", or the name of a field. */
  lost?: string[];
}

/** A rebuilt error no longer shows what it has lost, so storing it again uses its source. */
const sources = new WeakMap<object, StoredError>();

/** Describes a thrown value. `depth` is its position in a chain of causes. */
export function storeError(thrown: unknown, depth = 0): StoredError {
  const error = Object(thrown);
  if (sources.has(error)) return sources.get(error)!;
  const text = error !== thrown ? String(thrown) : typeof error.message === "string" ? error.message : "";
  const message = truncate(text, MAX_MESSAGE_BYTES);
  if (sizeOf(thrown) <= MAX_DATA_BYTES) return { type: VALUE_TYPE, message, data: { value: thrown } };

  let base = Object.getPrototypeOf(error);
  const known = NAMES.get(base);
  while (base && !NAMES.has(base)) base = Object.getPrototypeOf(base);
  const kept: [string, unknown][] = known ? [] : [["$extends", NAMES.get(base) ?? "Error"]];
  // The smallest fields come first, so that a response body does not displace a code.
  const fields = (error === thrown ? fieldsOf(error) : []).map((field) => ({ field, bytes: sizeOf(field) }));
  const lost = known ? [] : ["class"];
  if (message !== text) lost.push("message");
  let totalBytes = 0;
  for (const { field, bytes } of fields.sort((a, b) => a.bytes - b.bytes)) {
    if ((totalBytes += bytes) <= MAX_DATA_BYTES) kept.push(field);
    else if (field[0] === "cause" && depth < MAX_CAUSES) {
      const cause = storeError(field[1], depth + 1);
      kept.push(["$cause", cause]);
      if (cause.lost) lost.push("cause");
    } else if (lost.length < MAX_LOST_NAMES) lost.push(truncate(field[0], MAX_NAME_BYTES));
  }
  const type = known ?? truncate(String(error.constructor?.name), MAX_MESSAGE_BYTES);
  return {
    type,
    message,
    data: kept.length > 0 ? Object.fromEntries(kept) : undefined,
    lost: lost.length > 0 ? lost : undefined,
  };
}

/** Includes the class of an error that a client in another language stored. */
export function lossesOf({ type, lost = [] }: StoredError): string[] {
  return type === VALUE_TYPE || PROTOTYPES.has(type) || lost.includes("class") ? lost : ["class", ...lost];
}

/** Whether the rebuilt error lacks a cause or the members of an aggregate, which have no accessor that reports a read. */
export function lacksInnerErrors({ data, lost = [] }: StoredError): boolean {
  return lost.includes("errors") || (data?.$cause ? lacksInnerErrors(data.$cause) : lost.includes("cause"));
}

export function rebuildError({ type, message, data, lost }: StoredError, onLostRead: (field: string) => void): unknown {
  if (type === VALUE_TYPE) return data?.value;
  const { $extends = type, $cause, ...fields } = data ?? {};
  const error =
    $extends === "DOMException"
      ? new DOMException(message, String(fields.name))
      : Object.setPrototypeOf(new Error(message), PROTOTYPES.get($extends) ?? Error.prototype);
  const define = (name: string, value: unknown) =>
    Object.defineProperty(error, name, { value, writable: true, configurable: true });
  if ($cause) define("cause", rebuildError($cause, onLostRead));
  for (const name of lost ?? []) {
    if (UNGUARDED.includes(name)) continue;
    Object.defineProperty(error, name, { get: () => onLostRead(name), set: (value) => define(name, value), configurable: true });
  }
  sources.set(error, { type, message, data, lost });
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
