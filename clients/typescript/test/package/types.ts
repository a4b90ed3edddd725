// Compiled but not run. The compiler fails if a line after @ts-expect-error is accepted.
import { batchHandler, RaftQueue, type Handler, type JobType, type RunningJob } from "raftqueue";
import { JobOutbox } from "raftqueue/outbox";
import { testJob } from "raftqueue/testing";

interface Jobs {
  resize: { file: string };
  count: number;
  cleanup: null;
}

const client = new RaftQueue<Jobs>();
await client.enqueue("q", { type: "cleanup" });
// @ts-expect-error: the type is not declared
await client.enqueue("q", { type: "other" });
// @ts-expect-error: the payload belongs to another type
await client.enqueue("q", { type: "resize", payload: 1 });
// @ts-expect-error: the payload is missing
await client.enqueueMany("q", [{ type: "count" }]);
// @ts-expect-error: the option is misspelled
await client.enqueue("q", { type: "cleanup", delay: 1 });
// @ts-expect-error: a schedule has either a cron expression or an interval
await client.putSchedule("s", { cron: "@daily", everyMs: 1000, queue: "q", job: { type: "cleanup" } });
// @ts-expect-error: a monthly schedule needs a start
await client.putSchedule("s", { everyMonths: 1, queue: "q", job: { type: "cleanup" } });
// @ts-expect-error: an update keeps the job
await client.updateSchedule((await client.getSchedule("s"))!, { endAt: null, job: { type: "cleanup" } });
// @ts-expect-error: the type is not declared
await client.work({ queues: ["q"], handlers: { other() {} } });

await client.work({
  queues: ["q"],
  handlers: {
    resize: (job: RunningJob<Jobs["resize"]>) => job.payload.file,
    count(job) {
      // @ts-expect-error: the payload is a number
      job.payload.file;
      // @ts-expect-error: the payload belongs to another type
      job.followUp("q", { type: "resize", payload: 1 });
      // @ts-expect-error: a rescheduled job keeps its type
      job.reschedule({ delayMs: 1, payload: "text" });
    },
  },
});

await client.work({
  queues: ["q"],
  handlers: {
    resize: batchHandler(async (jobs) => jobs.map(({ payload }) => payload.file || new Error("no file")), { maxSize: 5 }),
    count: batchHandler(([job]) => {
      // @ts-expect-error: the payload is a number
      job.payload.file;
      // @ts-expect-error: the payload belongs to another type
      job.followUp("q", { type: "resize", payload: 1 });
    }),
    // @ts-expect-error: a batch handler returns nothing or an array
    cleanup: batchHandler(async () => "done"),
  },
});
// @ts-expect-error: the handler is for another payload
await client.work({ queues: ["q"], handlers: { count: batchHandler<Jobs["resize"]>(() => {}) } });

await client.work({
  queues: ["q"],
  handlers: {
    async cleanup(job) {
      const stored: { at: string; ids: number[] } = await job.step("a", async () => ({ at: new Date(), ids: [1] }));
      const nothing: null = await job.step("b", () => {});
      const isAborted: boolean = await job.step("s", ({ signal }) => signal.aborted, { finalErrors: [RangeError, "CardError"] });
      // @ts-expect-error: a duration is a number
      await job.sleep("s", "5s");
      const cursor = job.cursor("c", 0);
      await cursor.advance(cursor.value + 1);
      // @ts-expect-error: the cursor holds a number
      await cursor.advance("text");
      const [sum] = await job.waitForJobs<number>("d", [{ type: "count", payload: 1, queue: "other" }]);
      // @ts-expect-error: the payload belongs to another type
      await job.waitForJobs("e", [{ type: "resize", payload: 1 }]);
      const [risky] = await job.waitForJobs<number>("f", [], { onFailure: "run" });
      // @ts-expect-error: a job that did not succeed has no result
      risky.result + 1;
      return [stored, nothing, sum.result + 1];
    },
  },
});
// @ts-expect-error: an external job either succeeds or fails
await client.completeJob("id", { result: 1, error: "no" });

const untyped = new RaftQueue();
await untyped.enqueue("q", { payload: [1] });
await untyped.work({ queues: ["q"], handlers: { any: (job) => job.payload.anything } });
await untyped.work({ queues: ["q"], handlers: { any: batchHandler((jobs) => jobs.map((job) => job.payload.anything)) } });

interface Tested {
  plain: { n: number };
  typed: JobType<{ n: number }, string>;
}
declare const tested: { [Type in keyof Tested]: Handler<Tested[Type], Tested> };
tested.plain(testJob({ payload: { n: 1 } }));
tested.typed(testJob({ payload: { n: 1 } }));
// @ts-expect-error The payload has the wrong type.
tested.plain(testJob({ payload: { n: "1" } }));
// @ts-expect-error The payload is missing.
tested.plain(testJob());
// @ts-expect-error The payload has the wrong type.
new JobOutbox(new RaftQueue<Tested>()).enqueue({ query: async () => {} }, "q", { type: "plain", payload: 1 });

void new RaftQueue<{ a: number }>().work({ queues: ["q"], handlers: { a: (job) => job.payload + 1, "*": (job) => job.type } });
void new RaftQueue().work({ queues: ["q"], handlers: { "*": (job) => job.type } });
