import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import * as Sentry from "@sentry/node";
import { client, gate, startWorker, uniqueName } from "./support.mjs";

test("the guide's middleware reports each failure with its own job and breadcrumbs, but no wait", async (t) => {
  const [, example] = /^```js\n(\/\/ sentry\.js\n[^]*?)^```/m.exec(readFileSync("middleware.md", "utf8"));
  writeFileSync("sentry.js", example);
  const { sentry } = await import("./sentry.js");
  const events = [];
  Sentry.init({ dsn: "http://key@127.0.0.1:2/1", sendClientReports: false, beforeSend: (event) => (events.push(event), null) });

  const queue = uniqueName();
  const jobs = await client.enqueueMany(
    queue,
    ["fail", "fail", "wait"].map((type) => ({ type, maxAttempts: 1 })),
  );
  const bothStarted = gate();
  let started = 0;
  async function fail({ id }) {
    Sentry.addBreadcrumb({ category: "job", message: id });
    if (++started === 2) bothStarted.open();
    await bothStarted.opened;
    throw new RangeError(id);
  }
  const handlers = { fail, wait: (job) => job.waitForJobs("child", [{ type: "child" }]), child() {} };
  startWorker(t, { queues: [queue], handlers, middleware: [sentry] });
  await Promise.allSettled(jobs.map(({ id }) => client.waitForResult(id)));
  await Sentry.close();

  const reported = events.map(({ exception, contexts, tags, breadcrumbs }) => {
    const [{ type, value }] = exception.values;
    const messages = breadcrumbs.filter(({ category }) => category === "job").map(({ message }) => message);
    return [type, value, contexts.job.id, tags.queue, ...messages];
  });
  const expected = jobs.slice(0, 2).map(({ id }) => ["RangeError", id, id, queue, id]);
  assert.deepEqual(reported.sort(), expected.sort());
});
