import { copyValue } from "./values.js";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Checks a job's options and payload, and converts a binary payload to the form that the HTTP API expects. */
export function encodeJob<T extends { payload?: unknown }>(job: T, check = copyValue): object {
  requireFinite({ ...job, payload: undefined });
  if ("delayMs" in job && Number(job.delayMs) < 0) job = { ...job, delayMs: 0 };
  if (job.payload instanceof ArrayBuffer) throw new TypeError("A binary payload must be a Uint8Array, not an ArrayBuffer.");
  if (!(job.payload instanceof Uint8Array)) return { ...job, payload: check(job.payload, "payload") };
  let binary = "";
  for (let start = 0; start < job.payload.length; start += 8192) {
    binary += String.fromCharCode(...job.payload.subarray(start, start + 8192));
  }
  return { ...job, payload: undefined, payloadBase64: btoa(binary) };
}

/** Like `encodeJob`, but rejects a null payload, for which the server would keep the current payload. */
export function encodeNextRun(next: { payload?: unknown }): object {
  if (next.payload === null) throw new TypeError("null cannot replace a payload. Omit it, or use a value such as {}.");
  return encodeJob(next);
}

/** JSON turns `NaN`, `Infinity` and an invalid date into `null`, which the server would take for an absent option. */
export function requireFinite(options: object, prefix = ""): void {
  for (const [name, value] of Object.entries(options)) {
    if (typeof value === "number" || value instanceof Date) {
      if (!Number.isFinite(Number(value))) throw new RangeError(`${prefix}${name} must not be ${value}.`);
    } else if (!prefix && typeof value === "object" && value !== null) {
      requireFinite(value, `${name}.`);
    }
  }
}

/** Serializes settings. JSON would turn `NaN` and `Infinity` into `null`, which removes a limit. */
export function encodeSettings(settings: object): string {
  return JSON.stringify(settings, (name, value) => {
    if (typeof value === "number" && !Number.isFinite(value)) throw new RangeError(`${name} must not be ${value}.`);
    return value;
  });
}

/** Returns a query string, in which an array repeats its parameter. */
export function encodeQuery(parameters: object): string {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters)) {
    // Without the parameter, "any of no states" would select every job.
    if ((name === "state" || name === "id") && values?.length === 0) throw new TypeError(`${name} must not be empty.`);
    for (const value of [values].flat()) {
      if (value === null) throw new TypeError(`${name} must not be null.`);
      if (value !== undefined) query.append(name, value instanceof Date ? value.toISOString() : String(value));
    }
  }
  return String(query);
}

/** Converts a binary payload of the HTTP API to bytes, in place. */
export function decodePayload<T extends { payload?: unknown; payloadBase64?: string }>(job: T): T {
  if (job.payloadBase64 === undefined) return job;
  const binary = atob(job.payloadBase64);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < binary.length; i++) bytes[i] = binary.charCodeAt(i);
  job.payload = bytes;
  delete job.payloadBase64;
  return job;
}

/** Copies a value that has already been checked, so that later changes do not affect it. */
export function snapshot(value: unknown): unknown {
  const json = JSON.stringify(value);
  return json === undefined ? undefined : JSON.parse(json);
}

export function byteLength(text: string): number {
  return globalThis.Buffer?.byteLength(text) ?? encoder.encode(text).length;
}

/** Cuts text at a character boundary, and replaces lone surrogates, which the server rejects. */
export function truncate(text: string, maxBytes: number): string {
  const bytes = new Uint8Array(Math.min(maxBytes, text.length * 3));
  return decoder.decode(bytes.subarray(0, encoder.encodeInto(text, bytes).written));
}

/** Escapes a path segment. URL parsing would remove an empty or dot segment, and the request would go to another resource. */
export function segment(name: string): string {
  if (typeof name !== "string" || /^\.{0,2}$/.test(name))
    throw new TypeError(`${JSON.stringify(name)} is not a valid name or id.`);
  return encodeURIComponent(name);
}
