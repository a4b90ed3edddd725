// Compiled but not run. The compiler fails if a line after @ts-expect-error is accepted.
import { batchHandler, RaftQueue, type Handler, type JobType, type ResultOf, type Schema } from "raftqueue";

declare const parseDay: Schema<{ day: string }, { day: Date }>;

interface Jobs {
  resize: JobType<{ file: string }, { url: string; at: Date }>;
  count: JobType<null, number>;
  poll: JobType<null, string | void>;
  report: JobType<typeof parseDay, string>;
  plain: { text: string };
}

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): { is<Expected>(proof: Same<Actual, Expected>): void };

const client = new RaftQueue<Jobs>({ schemas: { report: parseDay } });
// @ts-expect-error: the declared schema is missing
new RaftQueue<Jobs>();
// @ts-expect-error: the declared schema is missing
new RaftQueue<Jobs>({ schemas: {} });
// @ts-expect-error: the schema is for another payload
new RaftQueue<Jobs>({ schemas: { report: parseDay, plain: parseDay } });
// @ts-expect-error: the type is not declared
new RaftQueue<Jobs>({ schemas: { report: parseDay, other: parseDay } });

const resize = await client.enqueue("q", { type: "resize", payload: { file: "a" } });
typeOf(await client.waitForResult(resize.id)).is<{ url: string; at: string }>(true);
// @ts-expect-error: the job has another result
await client.waitForResult<number>(resize.id);
const [count] = await client.enqueueMany("q", [{ type: "count" }, { type: "poll" }]);
typeOf(await client.waitForResult(count.id)).is<number | string | undefined>(true);
const plain = await client.enqueue("q", { type: "plain", payload: { text: "" } });
typeOf(await client.waitForResult(plain.id)).is<unknown>(true);
typeOf(await client.waitForResult<boolean>(plain.id)).is<boolean>(true);
typeOf(await client.waitForResult("id")).is<unknown>(true);
typeOf(await client.waitForResult<ResultOf<Jobs["count"]>>("id")).is<number>(true);

await client.enqueue("q", { type: "report", payload: { day: "2030-01-01" } });
// @ts-expect-error: a producer gives the input of the schema
await client.enqueue("q", { type: "report", payload: { day: new Date() } });

const work = (handlers: Parameters<typeof client.work>[0]["handlers"]) => client.work({ queues: ["q"], handlers });
await work({
  resize: async ({ payload }) => ({ url: payload.file, at: new Date() }),
  count: batchHandler((jobs) => jobs.map(({ attempt }) => attempt || new Error("no"))),
  poll: (job) => (job.runs > 3 ? "done" : job.reschedule({ delayMs: 1 })),
  report: ({ payload }) => payload.day.toISOString(),
  async plain({ waitForJobs }) {
    const [child] = await waitForJobs("a", [{ type: "count" }]);
    typeOf(child.result).is<number>(true);
  },
});
await work({ count: batchHandler((jobs) => Promise.allSettled(jobs.map(async () => 1))) });
await work({ count: async (job) => (await job.waitForJobs("a", async () => [{ type: "count" }]))[0].result });
// @ts-expect-error: the results are numbers
await work({ count: batchHandler((jobs) => Promise.allSettled(jobs.map(async () => "1"))) });
// @ts-expect-error: the result is a number
await work({ count: async () => "1" });
// @ts-expect-error: the result is missing
await work({ count() {} });
// @ts-expect-error: the results are numbers
await work({ count: batchHandler((jobs) => jobs.map(() => "1")) });
// @ts-expect-error: the results are missing
await work({ count: batchHandler(() => {}) });
// @ts-expect-error: the result lacks a field
export const separate: Handler<Jobs["resize"], Jobs> = () => ({ url: "" });

// Schemas do not restrict a client that declares no job types.
await new RaftQueue({ schemas: { report: parseDay } }).enqueue("q", { type: "other", payload: 1 });

await client.updateQueue("q", { rate: null, defaults: { retry: { baseMs: null } } });
// @ts-expect-error: only a change can reset a setting
await client.putQueue("q", { rate: null });
// @ts-expect-error: the state does not exist
client.listJobs({ state: "failed" });
