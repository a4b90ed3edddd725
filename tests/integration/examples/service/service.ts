import { createServer } from "node:http";
import { OutcomeUnknownError, PermanentError, RequestFailedError, StepError } from "raftqueue";

// paste typescript/middleware.md: const tenants
class AddressError extends Error {}

async function call(action: string, key = "") {
  const response = await fetch(`${process.env.SHOP}?tenant=${currentTenant.getStore()}&action=${action}&key=${key}`);
  if (!response.ok) throw action === "ship" ? new AddressError() : new PermanentError(action);
}

const shop = {
  reserve: (_order: unknown, key: string) => call("reserve", key),
  restock: (key: string) => call("restock", key),
  charge: (_order: unknown, key: string) => call("charge", key),
  refund: (key: string) => call("refund", key),
  ship: (_order: unknown, key: string, _signal: AbortSignal) => call("ship", key),
};

async function respond(action: string, signupId: string) {
  const job = { type: "export", payload: 12, unique: { key: "customer-12" }, group: "customer-12" };
  if (action === "export") return (await client.enqueue("exports", job)).id;
  // paste typescript.md from try {: instanceof OutcomeUnknownError
  return "";
}

createServer(async (request, response) => {
  const [, tenant, action, signupId] = request.url!.split("/");
  response.end(await currentTenant.run(tenant, respond, action, signupId));
}).listen(Number(process.env.PORT), "127.0.0.1");

const part = (kind: string) =>
  ({ type: "part", payload: kind, unique: { key: kind, until: "window", windowMs: 3_600_000 } }) as const;

void client.work({
  queues: ["exports", "parts", "maintenance"],
  concurrency: 10,
  handlers: {
    export: async (job) => {
      await job.step("export", () => call("export"));
      await job.waitForJobs("parts", [{ ...part("child"), queue: "parts" }]);
      await client.enqueue("parts", part("direct"));
      job.followUp("parts", part("follow-up"));
    },
    part: (job) => call(job.payload),
    cleanup: () => call("mail"),
  },
});

// paste sagas.md from await client.work: undo.reverse()
