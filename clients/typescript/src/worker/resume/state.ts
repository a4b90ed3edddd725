import { PermanentError } from "../../errors.js";
import { byteLength, stringifyResult } from "../../wire.js";

const MAX_BYTES = 64 * 1024;
const SECTIONS = ["steps", "cursors", "waits"] as const;

export type Section = (typeof SECTIONS)[number];

/** The range of a job's dependencies that one wait added. */
export interface WaitRange {
  first: number;
  count: number;
  /** The dependencies that had not succeeded when the wait returned, by their index within the wait. */
  failed?: Record<number, "dead" | "cancelled">;
}

/**
 * The content of a job's `resumeState`, whose shape all clients share. Values are kept as JSON text, so that a handler cannot
 * change them, and in maps, so that a name such as `__proto__` is not special.
 */
export class ResumeState {
  readonly #sections = { steps: new Map<string, string>(), cursors: new Map<string, string>(), waits: new Map<string, string>() };
  /** The size of the state's JSON, which is tracked so that advancing a cursor does not serialize everything. */
  #bytes = 1;
  readonly #stored: { stepCount: number; cursors: Map<string, string> };

  /** Throws a `PermanentError` if `stored` has another shape. */
  constructor(stored: unknown) {
    if (!isState((stored ??= {}))) {
      throw new PermanentError("The job's resumeState was not written by steps, cursors or waits. Clear it, and retry the job.");
    }
    for (const section of SECTIONS) {
      for (const [name, value] of Object.entries(stored[section] ?? {})) this.set(section, name, value);
    }
    this.#stored = { stepCount: this.#sections.steps.size, cursors: new Map(this.#sections.cursors) };
  }

  /** Whether a step has been added to the stored state, or a cursor differs from it. */
  get hasProgressed(): boolean {
    const { steps, cursors } = this.#sections;
    return steps.size > this.#stored.stepCount || [...cursors].some(([name, json]) => this.#stored.cursors.get(name) !== json);
  }

  /** Returns a copy of a value, or `undefined` if there is none. */
  get(section: Section, name: string): unknown {
    const json = this.#sections[section].get(name);
    return json === undefined ? undefined : JSON.parse(json);
  }

  /** Throws a `PermanentError`, and changes nothing, if the value cannot be serialized or does not fit. */
  set(section: Section, name: string, value: unknown): void {
    const entries = this.#sections[section];
    const json = serialize(section, name, value);
    const previous = entries.get(name);
    // Each entry and each section is followed by one comma or closing brace.
    const added =
      previous === undefined ? byteLength(`${JSON.stringify(name)}:${json},`) : byteLength(json) - byteLength(previous);
    const bytes = this.#bytes + added + (entries.size === 0 ? `"${section}":{,`.length : 0);
    if (bytes > MAX_BYTES) {
      throw new PermanentError(
        `With ${describe(section, name)}, the job's resume state would have ${bytes} bytes, but the limit is ${MAX_BYTES}. ` +
          "Store large values elsewhere and return a reference to them, and use a cursor instead of one step per item.",
      );
    }
    entries.set(name, json);
    this.#bytes = bytes;
  }

  toJSON(): object {
    const valuesOf = (section: Section) => [...this.#sections[section]].map(([name, json]) => [name, JSON.parse(json)]);
    const used = SECTIONS.filter((section) => this.#sections[section].size > 0);
    return Object.fromEntries(used.map((section) => [section, Object.fromEntries(valuesOf(section))]));
  }
}

/** Returns a phrase such as `step "charge"`. */
export function describe(section: Section, name: string): string {
  return `${section.slice(0, -1)} ${JSON.stringify(name)}`;
}

/** Throws a `PermanentError` if the value cannot be serialized. */
export function serialize(section: Section, name: string, value: unknown): string {
  try {
    const json = stringifyResult(value ?? null);
    if (json === undefined) throw new TypeError(`JSON cannot represent this ${typeof value}.`);
    return json;
  } catch (cause) {
    throw new PermanentError(`The value of ${describe(section, name)} cannot be stored as JSON. Use plain data.`, { cause });
  }
}

function isState(value: unknown): value is Partial<Record<Section, object>> {
  const isSection = ([name, entries]: [string, unknown]) => SECTIONS.includes(name as Section) && isObject(entries);
  return isObject(value) && Object.entries(value).every(isSection) && Object.values(value.waits ?? {}).every(isRange);
}

function isRange(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { first, count, failed = {} } = value;
  const hasFailedStates = isObject(failed) && Object.values(failed).every((state) => state === "dead" || state === "cancelled");
  return hasFailedStates && [first, count].every((number) => Number.isInteger(number) && Number(number) >= 0);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
