import type { AsyncLocalStorage } from "node:async_hooks";

export interface RunningStep {
  name: string;
  /** The error that told the step's code to stop. If that code catches it, its result is incomplete and must not be stored. */
  interruption?: { error: unknown };
}

let storage: AsyncLocalStorage<RunningStep[]> | undefined;
let runningInProcess = 0;

/** The steps of one run whose code is running. */
export class RunningSteps {
  readonly #steps = new Set<RunningStep>();

  /** The steps whose code is the caller. A runtime without `AsyncLocalStorage` cannot tell them from concurrent steps. */
  get enclosing(): RunningStep[] {
    return storage ? (storage.getStore() ?? []).filter((step) => this.#steps.has(step)) : [...this.#steps];
  }

  async run(step: RunningStep, action: () => unknown): Promise<unknown> {
    const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
    storage ??= hooks && new hooks.AsyncLocalStorage();
    this.#steps.add(step);
    runningInProcess++;
    try {
      return await (storage ? storage.run([...(storage.getStore() ?? []), step], action) : action());
    } finally {
      this.#steps.delete(step);
      // Before Node.js 24, an enabled storage slows down every promise in the process.
      if (--runningInProcess === 0) storage?.disable();
    }
  }
}
