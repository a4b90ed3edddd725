import type { RaftQueue } from "./client.js";
import { requireJob } from "./enqueuer.js";
import { RaftQueueError } from "./errors.js";
import { internalsOf } from "./internals.js";
import type { Pipeline } from "./middleware.js";
import type { AnyJobs, NewJob } from "./types/jobs.js";
import { encodeJob } from "./wire.js";

/** A `Client` or `PoolClient` of node-postgres. */
export interface OutboxConnection {
  query(text: string, values: string[]): PromiseLike<{ rows: unknown[] }>;
}

export interface JobOutboxOptions {
  /** The case-sensitive schema that contains the table. By default, the search path decides. */
  schema?: string;
}

const TRANSACTION_ID = "select pg_current_xact_id()::text as id";
const IN_TRANSACTION = "select $1, $2 where pg_current_xact_id()::text = $3 returning 1";

/**
 * Enqueues jobs within transactions of the application's PostgreSQL database. It writes them to the table `raftqueue_outbox`,
 * from which `raftqueue relay` forwards them, so a job is enqueued if and only if its transaction commits.
 */
export class JobOutbox<Jobs extends object = AnyJobs> {
  readonly #pipeline: Pipeline;
  readonly #insert: string;

  /** The client supplies the job types, schemas and middleware. It sends no requests, so the cluster may be unavailable. */
  constructor(client: RaftQueue<Jobs>, { schema }: JobOutboxOptions = {}) {
    this.#pipeline = internalsOf(client).pipeline;
    const prefix = schema === undefined ? "" : `"${schema.replaceAll('"', '""')}".`;
    this.#insert = `insert into ${prefix}raftqueue_outbox (queue, job)`;
  }

  /**
   * Inserts a job on the connection that has the open transaction. Await the call before you commit. The job has no id until the
   * relay enqueues it.
   *
   * @throws `TypeError` if `connection` is a pool, or the job has a `ref` or depends on one; `InvalidPayloadError`;
   * `RaftQueueError` if the transaction ended while asynchronous middleware or a schema delayed the insert; the error of the
   * driver or of a middleware. Roll the transaction back after any of them.
   */
  async enqueue(connection: OutboxConnection, queue: string, job: NewJob<Jobs>): Promise<void> {
    // A pool would run the insert on any of its connections, so the job would survive a rollback.
    if ("idleCount" in connection) throw new TypeError("Pass the client that has the transaction, not its pool.");
    requireJob(job);
    let ready: NewJob | undefined;
    const preparing = this.#pipeline.prepare(queue, job as NewJob, { method: "outbox" }, (changed) => (ready = changed));
    // Nothing may be awaited before the first statement, because a concurrent failure can make the caller roll back meanwhile.
    if (ready) return void (await Promise.all([preparing, this.#write(connection, queue, ready)]));
    const [prepared, transaction] = await Promise.all([preparing, transactionId(connection)]);
    const { rows } = await connection.query(`${this.#insert} ${IN_TRANSACTION}`, [queue, encodeRow(prepared), transaction]);
    if (rows.length === 0) {
      throw new RaftQueueError("The job was not written, because its transaction ended first, or none had begun.");
    }
  }

  async #write(connection: OutboxConnection, queue: string, job: NewJob): Promise<void> {
    await connection.query(`${this.#insert} values ($1, $2)`, [queue, encodeRow(job)]);
  }
}

async function transactionId(connection: OutboxConnection): Promise<string> {
  const { rows } = await connection.query(TRANSACTION_ID, []);
  return (rows[0] as { id: string }).id;
}

function encodeRow(job: NewJob): string {
  if (job.ref !== undefined || job.dependsOn?.some((id) => id.startsWith("#"))) {
    throw new TypeError("The jobs of an outbox are independent, so they cannot have a ref or depend on one.");
  }
  return JSON.stringify(encodeJob(job));
}
