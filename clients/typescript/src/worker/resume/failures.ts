import type { Ending } from "./ending.js";
import type { Names } from "./names.js";
import type { Scope } from "./scopes.js";
import { describeKey, nameOf, type Key } from "./state.js";
import { lacksInnerErrors, lossesOf, rebuildError, storeError, withCauses, type StoredError } from "./stored-error.js";
import type { StateWriter } from "./writer.js";

interface StoredFailure extends StoredError {
  /** Whether a sibling ran at the same time. Its calls store the failure even if the handler does not catch it. */
  overlapped?: true;
  /** The stored steps that a run need not reach, because they belong to the branch of a failure that was retried. */
  optional?: Key[];
}

/** An error that a step has thrown in this run. */
interface Failure {
  key: Key;
  error: unknown;
  stored: StoredFailure;
  /** The scope that called the step, and the tick of its latest use of a key at the time of the failure. */
  scope: Scope;
  lastUseAt: number;
  isReplayed?: boolean;
}

/** Stores the failures that a handler has caught, and replays them, so that later runs take the same branch. */
export class Failures {
  readonly #writer: StateWriter;
  readonly #names: Names;
  readonly #ending: Ending;
  /** The failures that may still leave their scope. */
  readonly #thrown = new Set<Failure>();
  /** The failures that are not in the state, because the handler has not continued past them yet. */
  readonly #pending = new Set<Failure>();
  readonly #replayed: Failure[] = [];

  constructor(writer: StateWriter, names: Names, ending: Ending) {
    this.#writer = writer;
    this.#names = names;
    this.#ending = ending;
  }

  /** Records that the body of a step, which `scope` called, has thrown. */
  add(scope: Scope, body: Scope, error: unknown): void {
    const stored: StoredFailure = { ...storeError(error) };
    if (stored.lost && body.hasOverlapped) stored.overlapped = true;
    const failure = { key: body.key!, error, stored, scope, lastUseAt: scope.uses.at(-1)?.at ?? 0 };
    this.#thrown.add(failure);
    this.#pending.add(failure);
    scope.retryable.add(failure.key);
  }

  /** Throws the failure that an earlier run got from this call of a step, if there was one. */
  replay(scope: Scope, key: Key): void {
    const stored = this.#storedFor(key)[this.#names.callsOf(key) - 1];
    if (!stored) return;
    const error = rebuildError(stored, (field) => {
      // Middleware and loggers may inspect the error that has ended a run.
      if (!this.#ending.hasBegun) throw this.#reject(failure, `read its field "${field}"`);
    });
    const failure: Failure = { key, error, stored, scope, lastUseAt: scope.uses.at(-1)?.at ?? 0, isReplayed: true };
    this.#thrown.add(failure);
    this.#replayed.push(failure);
    this.#names.skipContent(key);
    scope.retryable.add(key);
    throw failure.error;
  }

  /** Adds the pending failures to the state, because the handler has continued past them. */
  commit(): void {
    if (this.#ending.hasFailed) return;
    for (const failure of this.#pending) {
      // Steps that were stored before the failure say nothing about the branch that follows it.
      const list = [...this.#storedFor(failure.key), withOptional(failure.stored, this.#names.unreached("step"))];
      this.#ending.orFail(() => this.#writer.recordBranch("failures", nameOf(failure.key), list));
      this.#pending.delete(failure);
    }
  }

  /** Rejects a run that has replayed an inexact failure, and has not reached the steps that followed the original. */
  requireSameBranch(): void {
    for (const failure of this.#replayed) {
      const missed = lossesOf(failure.stored).length > 0 && this.#missedStep(failure);
      if (missed) throw this.#reject(failure, `did not reach ${describeKey(missed)} again`);
    }
  }

  /** Removes the failures that leave their scope with `error`, so that a retry runs their steps again. */
  forget(scope: Scope, error: unknown): void {
    const causes = withCauses(error);
    const thrown = [...this.#thrown].filter((failure) => failure.scope === scope);
    const leaving = thrown.filter((failure) => causes.has(failure.error));
    const uncaught = leaving.find((failure) => this.#mayHaveMissedCatch(failure));
    if (uncaught) return void this.#reject(uncaught, "let it pass");
    // The TypeError of a failed fetch has a cause.
    if (leaving.length === 0 && error instanceof TypeError && error.cause === undefined) {
      const incomplete = thrown.find(({ isReplayed, stored }) => isReplayed && lacksInnerErrors(stored));
      if (incomplete) return void this.#reject(incomplete, `threw "${error}"`);
    }
    for (const failure of leaving) {
      this.#pending.delete(failure);
      this.#writer.change((state) => state.delete("failures", nameOf(failure.key)));
      this.#abandonBranch(failure);
    }
  }

  /** Explains why another attempt will not run a failed step either. */
  get note(): string | undefined {
    const skipped = this.#replayed.findLast(({ key }) => this.#names.callsOf(key) <= this.#storedFor(key).length);
    if (!skipped) return undefined;
    return (
      `The ${describeKey(skipped.key)} did not run again because its failure was caught earlier; ` +
      "rethrow that error, or pass it as the cause, to retry the step."
    );
  }

  /** Drops the pending failures of a scope that has ended, because nothing that is stored depends on them. */
  close(scope: Scope): void {
    for (const failures of [this.#thrown, this.#pending]) {
      for (const failure of failures) if (failure.scope === scope) failures.delete(failure);
    }
  }

  #missedStep({ stored }: Failure): Key | undefined {
    return this.#names.unreached("step").find((key) => !stored.optional?.includes(key));
  }

  #mayHaveMissedCatch(failure: Failure): boolean {
    const lost = lossesOf(failure.stored);
    if (!failure.isReplayed || failure.stored.overlapped || lost.length === 0) return false;
    if (lost.includes("class")) return true;
    // The siblings of a concurrent scope may not have reached their steps yet.
    return !failure.scope.hasOverlapped && (this.#missedStep(failure) ?? this.#names.unreached("wait")[0]) !== undefined;
  }

  /** If the retry of a step succeeds, it does not reach the steps that handled the failure. */
  #abandonBranch({ scope, lastUseAt }: Failure): void {
    const keys = this.#names.withContent(scope.uses.filter(({ at }) => at > lastUseAt).map(({ key }) => key));
    if (keys.size === 0) return;
    try {
      this.#writer.change((state) => {
        for (const name of state.names("failures")) {
          const list = this.#storedFor(`step:${name}`).map((stored) => withOptional(stored, [...keys]));
          state.set("failures", name, list);
        }
      });
    } catch (error) {
      this.#ending.fail(error);
    }
  }

  #storedFor(key: Key): StoredFailure[] {
    return (this.#writer.state.get("failures", nameOf(key)) ?? []) as StoredFailure[];
  }

  #reject({ key, stored }: Failure, action: string): unknown {
    return this.#ending.reject(
      `The ${stored.type} of ${describeKey(key)} was replayed without its ${lossesOf(stored).join(", ")}, ` +
        `and the handler ${action}.`,
      "Test error.name or error.code, or catch only the expected error inside the step and return a value, as in " +
        "step(name, () => charge().catch((error) => { if (error instanceof CardError) return null; throw error; })).",
    );
  }
}

function withOptional(stored: StoredFailure, keys: Key[]): StoredFailure {
  return stored.lost && keys.length > 0 ? { ...stored, optional: [...new Set([...(stored.optional ?? []), ...keys])] } : stored;
}
