import { InvalidPayloadError } from "./errors.js";
import type { Schema } from "./types/definitions.js";
import type { NewJob } from "./types/jobs.js";
import type { Middleware } from "./types/middleware.js";
import { snapshot } from "./wire.js";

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
      enqueue: async (_queue, jobs, next) => next(await Promise.all(jobs.map((job) => this.check(job)))),
      handle: async (job, _context, next) => {
        job.payload = await this.#parse(job.type ?? defaultType, job.payload);
        return next();
      },
    };
    return [validation];
  }

  /** Validates the payload in the form in which a worker receives it. The worker applies the schema's transformations. */
  async check<T extends Pick<NewJob, "type" | "payload">>(job: T): Promise<T> {
    if (!this.#schemas.has(job.type)) return job;
    const isBinary = job.payload instanceof Uint8Array;
    const checked = { ...job, payload: isBinary ? job.payload : snapshot(job.payload) };
    // Some schemas change their input, so they get another copy.
    await this.#parse(job.type, isBinary ? job.payload : (snapshot(checked.payload) ?? null));
    return checked;
  }

  async #parse(type: string | undefined, payload: unknown): Promise<unknown> {
    const schema = this.#schemas.get(type);
    if (!schema) return payload;
    const result = await schema["~standard"].validate(payload);
    if (result.issues) throw new InvalidPayloadError(type!, result.issues);
    return result.value;
  }
}
