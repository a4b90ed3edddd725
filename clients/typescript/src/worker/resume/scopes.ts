import type { AsyncLocalStorage } from "node:async_hooks";
import { deferred, nextTurn, onNextTurn } from "../../async.js";
import type { Key } from "./state.js";

/** The code of a handler, of one call of a step, or of a function that builds the list of a wait. */
export class Scope {
  /** The steps and list functions that this code has called, and whose outcomes it has not received. */
  readonly running = new Set<Scope>();
  readonly closed = deferred();
  /** The keys that this code has used and that no cursor contains, oldest first. `at` is a value of `Scopes.tick`. */
  readonly uses: { key: Key; at: number }[] = [];
  readonly cursors = new Map<Key, { openedAt: number; advancedAt: number }>();
  followUps = 0;
  /** The tick at which this code last received the outcome of a step. That overtook the steps that were pending. */
  deliveredAt = 0;
  /** Whether this code has ended before some of its steps. Their branches cannot make further calls. */
  hasEnded = false;
  /** Stops waiting for this code, as if it had thrown `error`. */
  abandon: ((error: unknown) => void) | undefined;
  /** Whether a step that neither encloses this one nor is inside it was pending at the same time. */
  hasOverlapped = false;
  /** The error that stopped this code. If the code catches it, its work is incomplete and must not be stored. */
  interruption: { error: unknown } | undefined;
  /** The signal of a step's body, from which those of its inner steps derive. */
  signal: AbortSignal | undefined;
  ownTimeout: { error: unknown } | undefined;
  /** Whether the handler has acted on another step's error while this step was pending. */
  isContinued = false;
  isReplay = false;
  /** Whether the parent has made a call since this step was overtaken. */
  wasPassed = false;
  /** The steps that were running when this code last received a final error. Its new steps wait for them. */
  runningAtFailure: Scope[] = [];
  /** The `performance.now()` of that error, from which the limit of their wait counts. */
  failedAtMs = 0;
  readonly calledAtMs = performance.now();
  /** The `callCount` of the parent at the call of this step. */
  callNumber = 0;
  /** The steps, cursors and waits that this code has called, except in finished iterations. */
  callCount = 0;
  /** The `callNumber` of each of those steps, by name. */
  readonly callNumbers = new Map<string, number>();
  /** The functions that release this code's held steps, with the value of `callCount` that each awaits. */
  readonly holds = new Map<() => void, number>();
  /** Whether this code has called a step or received an outcome, and has not yielded since. */
  isReacting = false;
  isDraining = false;

  /** Only the handler has no key. */
  constructor(
    readonly key?: Key,
    readonly startedAt = 0,
    readonly parent?: Scope,
  ) {}

  get isStep(): boolean {
    return this.key?.startsWith("step:") ?? false;
  }

  /** A pending call that no other step has overtaken, and that this code must therefore await. */
  get unfinished(): Key | undefined {
    return [...this.running].find((inner) => !inner.isStep || inner.startedAt > this.deliveredAt)?.key;
  }

  /** Set once this step or an enclosing one has timed out. */
  get timeout(): { error: unknown } | undefined {
    return this.parent?.timeout ?? this.ownTimeout;
  }

  beginReaction(): void {
    if (this.isReacting) return;
    this.isReacting = true;
    // A tick that a microtask schedules runs after all microtasks, but before any timer.
    const schedule: (callback: () => void) => void = globalThis.process?.nextTick ?? onNextTurn;
    queueMicrotask(() => schedule(() => (this.isReacting = false)));
  }

  isInside(outer: Scope): boolean {
    return this.parent !== undefined && (this.parent === outer || this.parent.isInside(outer));
  }

  call<T>(code: () => T | PromiseLike<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.abandon = reject;
      Promise.resolve(code()).then(resolve, reject);
    });
  }

  /** Waits until the pending steps have ended, and their branches have reacted. A later run would repeat their work. */
  async awaitSteps(): Promise<void> {
    if (this.running.size === 0) return;
    this.isDraining = true;
    for (const release of this.holds.keys()) release();
    for (const inner of this.running) if (inner.isStep) await inner.closed.promise;
    this.isDraining = false;
    await nextTurn();
  }

  end(): Promise<void> {
    this.hasEnded ||= this.running.size > 0;
    return this.awaitSteps();
  }
}

let storage: AsyncLocalStorage<Scope[]> | undefined;

/** The scopes of one run whose code is running. */
export class Scopes {
  readonly handler = new Scope();
  readonly #active = new Set<Scope>();
  readonly #pendingSteps = new Set<Scope>();
  #clock = 0;

  /** Returns a number that orders the events of the run. */
  tick(): number {
    return ++this.#clock;
  }

  /** The steps and list functions around the caller. Without `AsyncLocalStorage`, this includes concurrent ones. */
  get enclosing(): Scope[] {
    return storage ? (storage.getStore() ?? []).filter((scope) => this.#active.has(scope)) : [...this.#active];
  }

  /** The caller's scope. Without `AsyncLocalStorage`, all code counts as the handler's. */
  get current(): Scope {
    return (storage && this.enclosing.at(-1)) ?? this.handler;
  }

  /** The pending steps that do not enclose the caller. */
  get concurrentSteps(): Scope[] {
    const { enclosing } = this;
    return [...this.#pendingSteps].filter((step) => !enclosing.includes(step));
  }

  /** Begins a call inside the current scope, which is pending until `close`. */
  open(key: Key): Scope {
    const scope = new Scope(key, this.tick(), this.current);
    scope.parent!.running.add(scope);
    if (!scope.isStep) return scope;
    for (const other of this.#pendingSteps) if (!scope.isInside(other)) other.hasOverlapped = scope.hasOverlapped = true;
    this.#pendingSteps.add(scope);
    return scope;
  }

  close(scope: Scope): void {
    scope.parent!.running.delete(scope);
    this.#pendingSteps.delete(scope);
    scope.closed.resolve();
  }

  /** Runs `action` as the code of `scope`. */
  async within<T>(scope: Scope, action: () => Promise<T>): Promise<T> {
    const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
    storage ??= hooks && new hooks.AsyncLocalStorage();
    this.#active.add(scope);
    try {
      return await (storage ? storage.run([...(storage.getStore() ?? []), scope], action) : action());
    } finally {
      this.#active.delete(scope);
    }
  }
}
