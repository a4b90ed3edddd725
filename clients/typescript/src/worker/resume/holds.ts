// A timer that has won a race against a step would lose against its stored result. A hold therefore delays the step's outcome in
// later runs until the handler has repeated the calls that it made while the step was pending.
import { after, deferred, onAbort } from "../../async.js";
import type { Resumption } from "./resumption.js";
import type { Scope } from "./scopes.js";
import { nameOf } from "./state.js";

/** A hold lasts at most twice its recorded time plus this margin, because the handler's code may have changed. */
const MARGIN_MS = 1_000;

type StoredHold = [calls: number, elapsedMs: number];

/** Counts the call of a step. If a timer or I/O has caused a new call, its pending siblings get a hold. */
export function recordCall(run: Resumption, step: Scope): void {
  const { state } = run;
  const parent = step.parent!;
  const isDetached = !parent.isReacting;
  parent.beginReaction();
  step.callNumber = ++parent.stepCalls;
  for (const [release, lastCall] of parent.holds) if (step.callNumber >= lastCall) release();
  if (!isDetached || step.isReplay) return;
  run.recordBranch(() => {
    for (const sibling of parent.running) {
      if (sibling === step || !sibling.isStep || sibling.isReplay || state.isHalfFull) continue;
      const name = nameOf(sibling.key!);
      const calls = step.callNumber - sibling.callNumber;
      const [storedCalls = 0] = (state.get("holds", name) ?? []) as number[];
      if (calls >= storedCalls) state.set("holds", name, [calls, Math.ceil(step.calledAtMs - sibling.calledAtMs)]);
    }
  });
}

/** Returns a promise for the end of a step's hold, or `undefined` if it is not held. */
export function holdOf({ state, inputs }: Resumption, step: Scope): Promise<void> | undefined {
  const parent = step.parent!;
  const [calls, elapsedMs] = (state.get("holds", nameOf(step.key!)) ?? [0, 0]) as StoredHold;
  if (parent.isDraining || parent.stepCalls >= step.callNumber + calls) return undefined;
  const { promise, resolve } = deferred();
  parent.holds.set(resolve, step.callNumber + calls);
  const cleanups = [
    after(step.calledAtMs + 2 * elapsedMs + MARGIN_MS - performance.now(), resolve),
    onAbort(inputs.worker.stopping, resolve),
    onAbort(parent.signal ?? inputs.signal, resolve),
    () => parent.holds.delete(resolve),
  ];
  return promise.then(() => cleanups.forEach((cleanup) => cleanup()));
}
