import type { WorkerContext } from "../context.js";
import type { LeasedJob } from "../leases.js";
import type { Ending } from "./ending.js";
import { Failures } from "./failures.js";
import { Names } from "./names.js";
import type { Scope, Scopes } from "./scopes.js";
import { describeKey, type Key, type Kind, type ResumeState } from "./state.js";
import type { StateKeeper, StateWriter } from "./writer.js";

export interface RunInputs {
  worker: Pick<WorkerContext, "client" | "enqueuer" | "pipeline" | "stopping" | "deadline">;
  job: LeasedJob;
  keeper: StateKeeper;
  signal: AbortSignal;
}

/** The data and the rules that the steps, cursors and waits of one run share. */
export class Resumption {
  readonly state: ResumeState;
  readonly names: Names;
  readonly failures: Failures;
  /** The wait that ends the run, until the handler can see that. A call in the meantime is concurrent with the wait. */
  suspending: Key | undefined;

  constructor(
    readonly inputs: RunInputs,
    readonly scopes: Scopes,
    readonly ending: Ending,
    readonly writer: StateWriter,
  ) {
    this.state = writer.state;
    this.names = new Names(this.state);
    this.failures = new Failures(writer, this.names, ending);
    writer.onError = (error) => ending.fail(error);
  }

  /** Begins the call of a step, cursor or wait. */
  claim(kind: Kind, name: string): { key: Key; scope: Scope } {
    if (typeof name !== "string" || name === "") {
      throw this.ending.reject("The name of a step, cursor or wait must be a string that is not empty.", "Pass it first.");
    }
    const key: Key = `${kind}:${name}`;
    const scope = this.enter(key);
    if (!this.names.use(scope, key, this.scopes.tick())) throw this.#rejectDuplicate(scope, key);
    this.failures.commit();
    return { key, scope };
  }

  #rejectDuplicate(scope: Scope, key: Key): unknown {
    const cursor = this.names.containersOf(key).find((outer) => scope.cursors.get(outer)?.advancedAt === 0);
    if (cursor && this.names.callsOf(key) === 0) {
      return this.ending.reject(
        `The ${describeKey(key)} follows the first read of ${describeKey(cursor)}, so it belongs to a finished iteration.`,
        "Call it before the first read of the cursor's value, and retry the job. If it is part of the loop, " +
          "add the position so that no name is used twice, as in `send-${cursor.value}`.",
      );
    }
    return this.ending.reject(
      `The handler used ${describeKey(key)} twice. Give each use its own name, such as \`send-\${cursor.value}\` in a loop.`,
      "A step that is not part of a loop belongs before the first read of the cursor's value.",
    );
  }

  /** Returns the caller's scope if it may use `key` now. Code that has caught an interruption gets it again. */
  enter(key: Key): Scope {
    const scope = this.scopes.current;
    if (this.suspending) throw this.rejectConcurrent(key, this.suspending);
    if (scope.interruption) throw scope.interruption.error;
    if (this.ending.isFinished) throw this.ending.interrupt();
    if (!scope.key?.startsWith("wait:")) return scope;
    throw this.ending.reject(
      `The handler used ${describeKey(key)} in the function that builds the list of ${describeKey(scope.key)}.`,
      "Later runs skip that function, so move the call before the wait.",
    );
  }

  rejectConcurrent(key: Key, wait: Key): unknown {
    return this.ending.reject(
      `The handler used ${describeKey(key)} concurrently with ${describeKey(wait)}, but a wait suspends the whole job.`,
      "Await them in turn, pass one list of children to waitForJobs, or use one external job with several possible results.",
    );
  }

  /** Throws if the code of a scope has returned without doing all of its work. */
  requireComplete(scope: Scope): void {
    if (scope.interruption) throw scope.interruption.error;
    const [running] = scope.running.keys();
    const unfinished = running?.key ?? this.suspending;
    if (unfinished) {
      // The abandoned step may never end, so the rejection does not wait for it.
      scope.running.clear();
      throw this.ending.reject(
        `The ${scope.key ? describeKey(scope.key) : "handler"} returned while ${describeKey(unfinished)} was still running.`,
        "Await every call, with Promise.allSettled if one may fail, and put a race or a timeout inside one step.",
      );
    }
    if (!scope.key) this.failures.requireSameBranch();
  }

  /** Ends a scope that threw. `Promise.all` rejects while other steps still run, and a retry would repeat their work. */
  async settle(scope: Scope): Promise<void> {
    for (const [{ key }, ended] of scope.running) if (key!.startsWith("step:")) await ended;
  }

  /** Applies all changes or none. A value that cannot be stored fails the job. */
  change(action: () => void): void {
    this.ending.orFail(() => this.writer.change(action));
  }
}
