import type { Ending } from "./ending.js";
import type { Names } from "./names.js";
import type { Scope } from "./scopes.js";
import { describeKey, nameOf, type Key } from "./state.js";
import { isClassLost, rebuildError, storeError, withCauses, type StoredError } from "./stored-error.js";
import type { StateWriter } from "./writer.js";

interface StoredFailure extends StoredError {
  /** If the error cannot be rebuilt exactly: the call that followed it, and the number of follow-ups before that call. */
  next?: { key: Key; followUps: number };
}

/** An error that a step has thrown in this run. */
interface Failure {
  key: Key;
  error: unknown;
  stored: StoredFailure;
  /** The scope that called the step, and its number of follow-ups at the time of the failure. */
  scope: Scope;
  followUps: number;
  isReplayed?: boolean;
  needsNext?: boolean;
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
  /** The replayed failures whose `next` call has not been made. */
  readonly #unconfirmed = new Set<Failure>();

  constructor(writer: StateWriter, names: Names, ending: Ending) {
    this.#writer = writer;
    this.#names = names;
    this.#ending = ending;
  }

  /** Records that the body of a step, which `scope` called, has thrown. */
  add(scope: Scope, body: Scope, error: unknown): void {
    // A rebuilt error no longer shows what it has lost.
    const replayed = [...this.#thrown].find((failure) => failure.isReplayed && failure.error === error)?.stored;
    const { stored, isExact } = replayed ? { stored: replayed, isExact: !replayed.next } : storeError(error);
    const failure = {
      key: body.key!,
      error,
      stored,
      scope,
      followUps: scope.followUps,
      needsNext: !isExact && !body.hasOverlapped,
    };
    this.#thrown.add(failure);
    this.#pending.add(failure);
    scope.retryable.add(failure.key);
  }

  /** Throws the failure that an earlier run got from this call of a step, if there was one. */
  replay(scope: Scope, key: Key): void {
    const stored = this.#storedFor(key)[this.#names.callsOf(key) - 1];
    if (!stored) return;
    const failure = { key, error: rebuildError(stored), stored, scope, followUps: scope.followUps, isReplayed: true };
    this.#thrown.add(failure);
    if (stored.next) this.#unconfirmed.add(failure);
    this.#names.skipContent(key);
    scope.retryable.add(key);
    throw failure.error;
  }

  /** Adds the pending failures to the state, because the handler continues with the call of `key`, or with an advance. */
  commit(scope: Scope, key?: Key): void {
    for (const failure of this.#unconfirmed) {
      const { next } = failure.stored;
      if (failure.scope !== scope || next!.key !== key) continue;
      if (scope.followUps - failure.followUps !== next!.followUps) throw this.#reject(failure);
      this.#unconfirmed.delete(failure);
    }
    if (this.#ending.hasFailed) return;
    for (const failure of this.#pending) {
      const followUps = scope.followUps - failure.followUps;
      const next = key && failure.needsNext && failure.scope === scope ? { key, followUps } : undefined;
      const list = [...this.#storedFor(failure.key), { ...failure.stored, next }];
      this.#ending.orFail(() => this.#writer.recordBranch("failures", nameOf(failure.key), list));
      this.#pending.delete(failure);
    }
  }

  /** Rejects a scope that has not continued after a replayed failure as it did after the original one. */
  requireSameBranch(scope: Scope): void {
    for (const failure of this.#unconfirmed) {
      if (failure.scope === scope && this.#hasDiverged(failure)) throw this.#reject(failure);
    }
  }

  /** Removes the failures that leave their scope with `error`, so that a retry runs their steps again. */
  forget(scope: Scope, error: unknown): void {
    const causes = withCauses(error);
    const leaving = [...this.#thrown].filter((failure) => failure.scope === scope && causes.has(failure.error));
    const uncaught = leaving.find(
      (failure) => failure.isReplayed && (failure.stored.next ? this.#hasDiverged(failure) : isClassLost(failure.stored)),
    );
    if (uncaught) return void this.#reject(uncaught);
    for (const failure of leaving) {
      this.#pending.delete(failure);
      this.#writer.change((state) => state.delete("failures", nameOf(failure.key)));
    }
  }

  /** Drops the pending failures of a scope that has ended, because nothing that is stored depends on them. */
  close(scope: Scope): void {
    for (const failures of [this.#thrown, this.#pending, this.#unconfirmed]) {
      for (const failure of failures) if (failure.scope === scope) failures.delete(failure);
    }
  }

  /** A cursor may have skipped the next call. A step that is retried is used already, but must be called again. */
  #hasDiverged(failure: Failure): boolean {
    const { key } = failure.stored.next!;
    return this.#unconfirmed.has(failure) && (!this.#names.isUsed(key) || failure.scope.retryable.has(key));
  }

  #storedFor(key: Key): StoredFailure[] {
    return (this.#writer.state.get("failures", nameOf(key)) ?? []) as StoredFailure[];
  }

  #reject({ key, stored }: Failure): unknown {
    return this.#ending.reject(
      `The stored ${stored.type} of ${describeKey(key)} cannot be rebuilt exactly, and the handler did not continue as before.`,
      "Catch the error inside the step and return a value, as in step(name, () => charge().then(() => true, () => false)).",
    );
  }
}
