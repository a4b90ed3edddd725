// A Temporal worker for the server at TEMPORAL_ADDRESS. Each line of standard input is a program to start, or a response.
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { ApplicationFailure } from "@temporalio/activity";
import { Client, Connection } from "@temporalio/client";
import { NativeConnection, Worker } from "@temporalio/worker";
import { fieldsOf } from "./workflows.js";

class Invalid extends Error {}
class Unavailable extends Error {}

const address = process.env.TEMPORAL_ADDRESS;
const taskQueue = "programs";
const client = new Client({ connection: await Connection.connect({ address }) });
const emit = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

/** The functions that receive the driver's responses, by ticket. */
const resolvers = [];

async function ask(id, label, argument, eventOutcome) {
  const { value, error } = await new Promise((resolve) => {
    emit("ask", { id, label, argument, ticket: resolvers.push(resolve) - 1 });
  });
  if (error === "Declined") throw ApplicationFailure.nonRetryable(label, error, { code: 402 });
  if (error) throw new { Invalid, Unavailable }[error](label);
  if (eventOutcome) await client.workflow.getHandle(String(id)).signal("event", label, eventOutcome);
  return value;
}

async function execute(program) {
  const options = { taskQueue, workflowId: String(program.id), args: [program], workflowExecutionTimeout: "10 minutes" };
  const end = await client.workflow.execute("program", options).catch((error) => ({ error: fieldsOf(error.cause ?? error) }));
  emit("end", { id: program.id, ...end });
}

const worker = await Worker.create({
  connection: await NativeConnection.connect({ address }),
  taskQueue,
  workflowsPath: fileURLToPath(new URL("workflows.js", import.meta.url)),
  activities: { ask },
});
await worker.runUntil(async () => {
  for await (const line of createInterface({ input: process.stdin })) {
    const message = JSON.parse(line);
    if ("ticket" in message) resolvers[message.ticket](message);
    else void execute(message);
  }
});
