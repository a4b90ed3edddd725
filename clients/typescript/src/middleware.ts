import type { EnqueuedJob, NewJob } from "./types/jobs.js";
import type { EnqueueContext, HandleContext, Middleware } from "./types/middleware.js";
import type { RunningJob } from "./types/worker.js";

/** The middleware of a client or a worker. Callers bypass a chain that is empty. */
export class Pipeline {
  readonly #enqueuers: readonly Middleware[];
  readonly #handlers: readonly Middleware[];

  constructor(middleware: readonly Middleware[]) {
    for (const each of middleware) {
      const hooks = [each?.enqueue, each?.handle].filter((hook) => hook !== undefined);
      if (hooks.length === 0 || hooks.some((hook) => typeof hook !== "function")) {
        throw new TypeError("A middleware must be an object with an enqueue method, a handle method, or both.");
      }
    }
    this.#enqueuers = middleware.filter((each) => each.enqueue);
    this.#handlers = middleware.filter((each) => each.handle);
  }

  get wrapsEnqueues(): boolean {
    return this.#enqueuers.length > 0;
  }

  get wrapsHandlers(): boolean {
    return this.#handlers.length > 0;
  }

  enqueue(
    queue: string,
    original: readonly NewJob[],
    context: EnqueueContext,
    send: (jobs: readonly NewJob[]) => Promise<EnqueuedJob[]>,
  ): Promise<EnqueuedJob[]> {
    const invoke = async (index: number, jobs: readonly NewJob[]): Promise<EnqueuedJob[]> => {
      if (jobs?.length !== original.length) throw new TypeError("A middleware must pass as many jobs to next as it received.");
      const middleware = this.#enqueuers[index];
      if (!middleware) return send(jobs);
      const results = await middleware.enqueue!(queue, jobs, (changed) => invoke(index + 1, changed), context);
      if (!Array.isArray(results)) throw new TypeError("The enqueue method of a middleware must return the result of next.");
      return results;
    };
    return invoke(0, original);
  }

  /**
   * Returns a follow-up, child or outbox job as the middleware has changed it. `onReady` receives it earlier: within this call,
   * unless a middleware waits before it calls `next`.
   */
  async prepare(queue: string, job: NewJob, context: EnqueueContext, onReady?: (job: NewJob) => void): Promise<NewJob> {
    let prepared: NewJob | undefined;
    await this.enqueue(queue, [job], context, async (jobs) => {
      prepared = jobs[0]!;
      onReady?.(prepared);
      return [];
    });
    if (!prepared) throw new TypeError("A middleware must call next for a follow-up, child or outbox job, or throw.");
    return prepared;
  }

  handle(job: RunningJob, context: HandleContext, run: () => Promise<unknown>): Promise<unknown> {
    let hasRun = false;
    const invoke = async (index: number): Promise<unknown> => {
      const middleware = this.#handlers[index];
      if (middleware) return middleware.handle!(job, context, () => invoke(index + 1));
      if (hasRun) throw new TypeError("A middleware must not call next twice. Throw to have the job retried.");
      hasRun = true;
      return run();
    };
    return invoke(0);
  }
}
