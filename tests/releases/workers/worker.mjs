// The TypeScript client's worker of the saved releases. ../README.md describes its arguments and its handler.
import process from "node:process";
import { PermanentError, RaftQueue, StepError } from "raftqueue";

const [name, ...queues] = process.argv.slice(2);
const hourMs = 3_600_000;
const timeoutMs = 7 * 24 * hourMs;

Error.stackTraceLimit = 0; // A stored error must not contain this machine's paths.

const stopsAt = (job, stop) => name === "old" && job.payload.stop === stop;

function hang(job) {
  job.setProgress("hanging");
  return new Promise(() => {});
}

function perform(job, effect) {
  process.stdout.write(`${job.id} ${effect}\n`);
  job.log(effect);
  return `${effect} by ${name}`;
}

async function wait(job) {
  const { stop, queue } = job.payload;
  switch (stop) {
    case "sleep":
      await job.sleep("rest", hourMs);
      return [];
    case "children":
      return (await job.waitForJobs("children", [{ queue }, { queue }])).map(({ result }) => result);
    case "event": {
      const id = await job.createExternal("approval", { queue, timeoutMs });
      return [(await job.waitForEvent("approval", id)).result];
    }
    case "message": {
      const deposit = await job.receive("deposit", "paid", { timeoutMs });
      const balance = await job.receive("balance", "paid", { timeoutMs });
      return [deposit.payload, balance.payload];
    }
    default:
      return [];
  }
}

async function last(job) {
  if (stopsAt(job, "crash")) await hang(job);
  if (stopsAt(job, "retry")) throw new Error("unavailable");
  if (stopsAt(job, "death")) throw new PermanentError("rejected");
  return perform(job, "last");
}

async function saga(job) {
  const step = (effect) => job.step(effect, () => perform(job, effect));
  const values = [await step("first"), ...(await Promise.all([step("left"), step("right")]))];
  try {
    await job.step("charge", () => {
      throw new PermanentError(perform(job, "charge"));
    });
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
    values.push(error.message, await step("refund"));
  }

  const page = job.cursor("page", 0);
  while (page.value < 3) {
    if (page.value === 2 && stopsAt(job, "cursor")) await hang(job);
    perform(job, `page-${page.value}`);
    await page.advance(page.value + 1);
  }

  return [...values, ...(await wait(job)), await job.step("last", () => last(job))];
}

await new RaftQueue().work({ queues, name, concurrency: 20, handlers: { saga } });
