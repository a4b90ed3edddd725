import { nodeProcess } from "./settings.js";

// Tracers and loggers keep the current request in an AsyncLocalStorage. Work that serves several callers or jobs must not run in
// the context of whichever of them happened to start it.
const hooks = nodeProcess()?.getBuiltinModule?.("node:async_hooks");

export type Scope = <T>(action: () => T) => T;

/** Returns a function that runs an action in the current async context. */
export function currentScope(): Scope {
  const resource = hooks && new hooks.AsyncResource("RaftQueue");
  return (action) => (resource ? resource.runInAsyncScope(action) : action());
}

/**
 * Node.js cannot create an empty context, so the one in which the package was loaded takes its place. The resource keeps that
 * context after it is destroyed, and Jest would otherwise report it as an open handle.
 */
const initial = hooks && new hooks.AsyncResource("RaftQueue").emitDestroy();

/** Runs an action outside the caller's async context. Each action gets a copy, so that `enterWith` does not affect later ones. */
export const detached: Scope = (action) => (initial ? initial.runInAsyncScope(currentScope)(action) : action());
