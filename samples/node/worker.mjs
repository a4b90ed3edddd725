// Makes the thumbnails that server.mjs enqueues; see there for how to run both. Ctrl-C lets the running jobs finish.
import { setTimeout as sleep } from "node:timers/promises";
import { PermanentError, RaftQueue } from "raftqueue";

async function resize({ payload: { file }, signal, setProgress, log }) {
  if (!/\.(png|jpg|gif)$/.test(file)) throw new PermanentError(`${file} is not an image.`);
  log(`Resizing ${file}`);
  for (let percent = 10; percent <= 100; percent += 10) {
    await sleep(150, undefined, { signal }); // simulates work, and ends early if the job is cancelled
    setProgress({ percent });
  }
  return { file: file.replace(/\.\w+$/, "-small$&") };
}

await new RaftQueue().work({ queues: ["thumbnails"], concurrency: 4, handlers: { resize } });
