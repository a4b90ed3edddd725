import type { RaftQueue } from "./client.js";
import { requireJob } from "./enqueuer.js";
import { internalsOf } from "./internals.js";
import type { Pipeline } from "./middleware.js";
import type { AnyJobs, NewJob } from "./types/jobs.js";
import { encodeJob } from "./wire.js";

/** A `Client` or `PoolClient` of node-postgres. */
export interface OutboxConnection {
  query(text: string, values: string[]): PromiseLike<unknown>;
}

/**
 * Enqueues jobs within transactions of the application's PostgreSQL database. It writes them to the table `raftqueue_outbox`,
 * from which `raftqueue relay` forwards them, so a job is enqueued if and only if its transaction commits.
 */
export class JobOutbox<Jobs extends object = AnyJobs> {
  readonly #pipeline: Pipeline;

  /** The client supplies the job types, schemas and middleware. It sends no requests, so the cluster may be unavailable. */
  constructor(client: RaftQueue<Jobs>) {
    this.#pipeline = internalsOf(client).pipeline;
  }

  /**
   * Inserts a job on the connection that has the open transaction. Await the call before you commit. The job has no id until the
   * relay enqueues it.
   *
   * @throws `TypeError` if `connection` is a pool, or the job has a `ref` or depends on one; `InvalidPayloadError`; the
   * driver's error if the insert fails, after which the transaction must be rolled back.
   */
  async enqueue(connection: OutboxConnection, queue: string, job: NewJob<Jobs>): Promise<void> {
    // A pool would run the insert on any of its connections, so the job would survive a rollback.
    if ("idleCount" in connection) throw new TypeError("Pass the client that has the transaction, not its pool.");
    requireJob(job);
    const prepared = await this.#pipeline.prepare(queue, job as NewJob, { method: "outbox" });
    if (prepared.ref !== undefined || prepared.dependsOn?.some((id) => id.startsWith("#"))) {
      throw new TypeError("The jobs of an outbox are independent, so they cannot have a ref or depend on one.");
    }
    const values = [queue, JSON.stringify(encodeJob(prepared))];
    await connection.query("insert into raftqueue_outbox (queue, job) values ($1, $2)", values);
  }
}
