// Imports a file that has one integer per line: it validates the file, sums its chunks in parallel jobs, and waits up to a week
// for an approval. Stop or kill the worker at any time. The import continues after its last finished step.
//
//   (cd ../../../clients/typescript && npm ci && npm run build) && npm install
//   node worker.mjs [QUEUE]
//   seq 1000 > /tmp/numbers.txt
//   raftqueue enqueue imports '{"file":"/tmp/numbers.txt"}' --type import
//   raftqueue job complete ID --result '{"by":"Ada"}'    # with the id that the worker prints
//
// The client finds the cluster through RAFTQUEUE_SERVER. The types are in comments, so that Node.js runs this file as it is.
import { readFile } from "node:fs/promises";
import { PermanentError, RaftQueue } from "raftqueue";

/** @typedef {{ import: { file: string }, chunk: { file: string, offset: number } }} Jobs */

const CHUNK_LINES = 100;
const APPROVAL_TIMEOUT_MS = 7 * 24 * 60 * 60 * 1000;

/** @param {string} file */
const readLines = async (file) => (await readFile(file, "utf8")).match(/.+/g) ?? [];

/** @param {import("raftqueue").RunningJob<Jobs["import"], Jobs>} job */
async function importFile(job) {
  const { file } = job.payload;

  const lines = await job.step("count", async () => {
    console.log("step count");
    return (await readLines(file)).length;
  });

  await job.step("validate", async () => {
    console.log("step validate");
    const all = await readLines(file);
    const line = job.cursor("line", 0);
    while (line.value < lines) {
      const invalid = all.slice(line.value, line.value + CHUNK_LINES).find((text) => !/^-?\d+$/.test(text));
      if (invalid) throw new PermanentError(`${invalid} is not an integer.`);
      console.log(`validated ${line.value}`);
      await line.advance(line.value + CHUNK_LINES);
    }
  });

  const offsets = Array.from({ length: Math.ceil(lines / CHUNK_LINES) }, (_, index) => index * CHUNK_LINES);
  const chunks = await job.waitForJobs(
    "chunks",
    offsets.map((offset) => ({ type: "chunk", payload: { file, offset } })),
  );
  const total = chunks.reduce((sum, { result }) => sum + Number(result), 0);

  // The external job exists before anyone is asked, so even an immediate response is not lost.
  const approvalId = await job.createExternal("approval", {
    queue: `${job.queue}-approvals`,
    uniqueKey: job.id,
    timeoutMs: APPROVAL_TIMEOUT_MS,
  });
  await job.step("notify", () => {
    console.log("step notify");
    console.log(`Please approve ${approvalId}`); // simulates an email
  });

  /** @type {import("raftqueue").JobOutcome<{ by?: string } | undefined>} */
  const approval = await job.waitForEvent("approval", approvalId);
  if (approval.state !== "succeeded") return { approved: false };

  return job.step("publish", () => {
    console.log("step publish");
    return { approved: true, lines, total, by: approval.result?.by };
  });
}

/** @param {import("raftqueue").RunningJob<Jobs["chunk"]>} job */
async function sumChunk({ payload: { file, offset } }) {
  return (await readLines(file)).slice(offset, offset + CHUNK_LINES).reduce((sum, text) => sum + Number(text), 0);
}

/** @type {RaftQueue<Jobs>} */
const client = new RaftQueue();
await client.work({ queues: [process.argv[2] ?? "imports"], handlers: { import: importFile, chunk: sumChunk } });
