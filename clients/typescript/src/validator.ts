import { InvalidPayloadError } from "./errors.js";
import type { Schema } from "./types/definitions.js";
import type { NewJob } from "./types/jobs.js";
import type { Middleware } from "./types/middleware.js";
import { copyValue } from "./values.js";
import { snapshot } from "./wire.js";

type Validation = Awaited<ReturnType<Schema["~standard"]["validate"]>>;

/** Checks payloads against the schemas of their job types. */
export class Validator {
  readonly #schemas: Map<string | undefined, Schema>;

  constructor(schemas: Record<string, Schema | undefined> = {}) {
    this.#schemas = new Map();
    for (const [type, schema] of Object.entries(schemas)) {
      if (typeof schema?.["~standard"]?.validate !== "function") {
        throw new TypeError(`The schema for jobs of type ${type} is not a Standard Schema.`);
      }
      this.#schemas.set(type, schema);
    }
  }

  /** Returns the innermost middleware, if any is needed. `defaultType` is the type whose handler runs jobs without a type. */
  middleware(defaultType?: string): Middleware[] {
    if (this.#schemas.size === 0) return [];
    const validation: Middleware = {
      enqueue: async (_queue, jobs, next) => {
        if (jobs.length > 1) return next(await Promise.all(jobs.map(async (job) => this.check(job))));
        // If the schema is synchronous, so is the call of next, which lets the outbox insert its job at once.
        const checked = this.check(jobs[0]!);
        return next([isPending(checked) ? await checked : checked]);
      },
      handle: async (job, _context, next) => {
        const type = job.type ?? defaultType;
        const schema = this.#schemas.get(type);
        if (schema) job.payload = valueOf(type!, await schema["~standard"].validate(job.payload));
        return next();
      },
    };
    return [validation];
  }

  /** Validates the payload in the form in which a worker receives it. The worker applies the schema's transformations. */
  check<T extends Pick<NewJob, "type" | "payload">>(job: T): T | Promise<T> {
    const schema = this.#schemas.get(job.type);
    if (!schema) return job;
    const isBinary = job.payload instanceof Uint8Array;
    const checked = { ...job, payload: isBinary ? job.payload : copyValue(job.payload, "payload") };
    // Some schemas change their input, so they get another copy.
    const result = schema["~standard"].validate(isBinary ? job.payload : (snapshot(checked.payload) ?? null));
    const accept = (validation: Validation) => (valueOf(job.type!, validation), checked);
    return isPending(result) ? result.then(accept) : accept(result);
  }
}

function valueOf(type: string, validation: Validation): unknown {
  if (validation.issues) throw new InvalidPayloadError(type, validation.issues);
  return validation.value;
}

/** `instanceof` would miss the promises of another realm. */
function isPending<T extends object>(value: T | Promise<T>): value is Promise<T> {
  return typeof (value as Promise<T>).then === "function";
}
