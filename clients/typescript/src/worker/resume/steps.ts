import { JobInterruptedError } from "../../errors.js";
import type { Resumption } from "./resumption.js";
import type { Scope } from "./scopes.js";

/** Replays the stored failure or result of a step, or else runs `action` and stores its result. */
export async function runStep(run: Resumption, name: string, action: () => unknown): Promise<unknown> {
  const { state, writer, names, failures, ending } = run;
  const { key, scope } = run.claim("step", name);
  failures.replay(scope, key);
  const stored = state.get("steps", name);
  if (stored !== undefined) {
    names.skipContent(key);
    return stored;
  }
  ending.throwIfEnding();
  if (names.callsOf(key) > 1) names.freeContent(key);
  return run.scopes.run(key, async (body) => {
    if (writer.hasUnsavedBranch) {
      await writer.save();
      ending.throwIfEnding();
    }
    const result = await runBody(run, scope, body, action);
    run.change(() => {
      names.complete(key, body);
      state.set("steps", name, result);
    });
    await writer.save();
    if (run.inputs.keeper.isLost || ending.isFinished || ending.hasFailed) ending.throwIfEnding();
    return state.get("steps", name);
  });
}

async function runBody(run: Resumption, caller: Scope, body: Scope, action: () => unknown): Promise<unknown> {
  const { names, failures, ending } = run;
  const { signal } = run.inputs;
  try {
    const result = await action();
    // The step may have returned early because it saw the signal.
    if (signal.aborted || ending.isFinished) ending.throwIfEnding();
    run.requireComplete(body);
    return result;
  } catch (error) {
    if (error instanceof JobInterruptedError) ending.interrupt(error);
    else if (signal.aborted) ending.interrupt();
    if (!body.interruption) failures.forget(body, error);
    await run.settle(body);
    if (!body.interruption) {
      run.change(() => names.contain(body.key!, body));
      ending.orFail(() => failures.add(caller, body, error));
    }
    throw error;
  } finally {
    failures.close(body);
  }
}
