import type { Pipeline } from "./middleware.js";
import type { Transport } from "./transport.js";
import type { WorkerOptions } from "./types/worker-options.js";

interface ClientInternals {
  transport: Transport;
  /** The middleware and validation of enqueues. */
  pipeline: Pipeline;
  workerPipeline(options: WorkerOptions): Pipeline;
}

/** The private parts of each client, for the package's optional modules. */
export const internals = new WeakMap<object, ClientInternals>();

export function internalsOf(client: object): ClientInternals {
  const found = internals.get(client);
  if (!found) throw new TypeError("client must be an instance of RaftQueue.");
  return found;
}
