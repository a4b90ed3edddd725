import type { AsyncLocalStorage } from "node:async_hooks";
import { deferred } from "../../async.js";
import type { Key } from "./state.js";

/** The code of a handler, of one call of a step, or of a function that builds the list of a wait. */
export class Scope {
  /** The steps and list functions that this code has started, and that have not ended. */
  readonly running = new Map<Scope, Promise<void>>();
  /** The keys that this code has used and that no cursor contains, oldest first. `at` is a value of `Scopes.tick`. */
  readonly uses: { key: Key; at: number }[] = [];
  /** The keys whose last call failed, and which this code may therefore use again. */
  readonly retryable = new Set<Key>();
  readonly cursors = new Map<Key, { openedAt: number; advancedAt: number }>();
  followUps = 0;
  /** Whether a sibling ran at the same time. */
  hasOverlapped = false;
  /** The error that stopped this code. If the code catches it, its work is incomplete and must not be stored. */
  interruption: { error: unknown } | undefined;

  /** Only the handler has no key. */
  constructor(
    readonly key?: Key,
    readonly startedAt = 0,
  ) {}
}

let storage: AsyncLocalStorage<Scope[]> | undefined;
let runningInProcess = 0;

/** The scopes of one run whose code is running. */
export class Scopes {
  readonly handler = new Scope();
  readonly #active = new Set<Scope>();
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

  /** Runs `action` in a new scope inside the current one. */
  async run<T>(key: Key, action: (scope: Scope) => T | Promise<T>): Promise<T> {
    const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
    storage ??= hooks && new hooks.AsyncLocalStorage();
    const { running } = this.current;
    const scope = new Scope(key, this.tick());
    const ended = deferred();
    // Any further siblings have already overlapped with the oldest.
    const [oldest] = running.keys();
    if (oldest) oldest.hasOverlapped = scope.hasOverlapped = true;
    running.set(scope, ended.promise);
    this.#active.add(scope);
    runningInProcess++;
    try {
      return await (storage ? storage.run([...(storage.getStore() ?? []), scope], action, scope) : action(scope));
    } finally {
      running.delete(scope);
      ended.resolve();
      this.#active.delete(scope);
      // Before Node.js 24, an enabled storage slows down every promise in the process.
      if (--runningInProcess === 0) storage?.disable();
    }
  }
}
