import { testJob } from "raftqueue/testing";
import { JobQueue } from "../src/job-queue.js";
import { MailWorker } from "../src/mail.worker.js";
import { Mailer } from "../src/mailer.js";

test("a welcome mail is followed by tips a day later", async () => {
  const job = testJob({ payload: { email: "ada@example.org" } });

  await new MailWorker(new JobQueue(), new Mailer()).welcome(job);

  expect(job.followUps).toEqual([{ queue: "mail", type: "tips", payload: job.payload, delayMs: 86_400_000 }]);
});
