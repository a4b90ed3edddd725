// Runs a generated program as a Temporal workflow. ../README.md describes the operations.
// Retries, final errors and the order of completions are left to Temporal, because they are what the suite compares.
import * as temporal from "@temporalio/workflow";

function ask(context, label, { name, attempts, finalErrors, argument } = {}) {
  const activities = temporal.proxyActivities({
    activityId: name,
    startToCloseTimeout: "10 minutes",
    retry: {
      initialInterval: 1,
      maximumAttempts: attempts ?? context.maxAttempts,
      nonRetryableErrorTypes: finalErrors ? ["Invalid"] : [],
    },
  });
  return activities.ask(context.id, label, argument, context.outcomes[label.split(" ")[0]]);
}

/** Returns what a `StepError` has: the step's name, and the type, message and details of its error. */
export function fieldsOf(failure) {
  let cause = failure;
  while (cause.cause) cause = cause.cause;
  const name = failure.activityId ?? failure.execution?.workflowId.split("/").at(-1);
  return [name, cause.type, cause.message, cause.details?.[0] ?? null];
}

const operations = {
  ask: ({ label }, context) => ask(context, label),
  report: async ({ label, body }, context) => ask(context, label, { argument: await runBlock(body, context) }),
  /** An activity cannot call activities, so a step that contains steps is a child workflow. */
  async step(step, context) {
    const { name, body } = step;
    if (body.length === 1 && body[0].op === "ask") return [await ask(context, expand(body[0].label, context), step)];
    const workflowId = `${temporal.workflowInfo().workflowId}/${name}`;
    const { value, followUps } = await temporal.executeChild(program, {
      workflowId,
      args: [{ ...context, races: undefined, body }],
    });
    context.followUps.push(...followUps);
    return value;
  },
  async loop(operation, context) {
    await operations.repeat(operation, context);
  },
  async repeat({ count, body }, context) {
    const values = [];
    for (let index = 0; index < count; index++)
      values.push(await runBlock(body, { ...context, path: `${context.path}.${index}` }));
    return values;
  },
  then: ({ label }, { followUps }) => void followUps.push(label),
  async wait({ label }, context) {
    const rows = await ask(context, label);
    return Promise.all(rows.map((row) => temporal.executeChild(child, { args: [row] })));
  },
  async external({ name }, context) {
    await ask(context, name);
  },
  async event({ name }, { events }) {
    await temporal.condition(() => name in events);
    return events[name];
  },
  sleep: ({ durationMs }) => temporal.sleep(durationMs),
  async try(operation, context) {
    try {
      return ["ok", await runBlock(operation.body, context)];
    } catch (error) {
      if (!(error instanceof temporal.ActivityFailure || error instanceof temporal.ChildWorkflowFailure)) throw error;
      const fields = fieldsOf(error);
      const clause = operation.catches.find(({ type }) => type === null || type === fields[1]);
      if (!clause) throw error;
      const value = await runBlock(clause.body, context);
      if (clause.rethrow) throw error;
      return [fields, value];
    } finally {
      await runBlock(operation.finally, context);
    }
  },
  all: ({ branches }, context) => Promise.all(branches.map((block) => runBlock(block, context))),
  async race({ branches, body }, context) {
    const started = branches.map((block) => runBlock(block, context));
    context.races.push(Promise.allSettled(started));
    if (body.length > 0) await runBlock(body, context);
    return Promise.race(started);
  },
};

const expand = (text, { path }) => text?.replaceAll("$", path);

async function runBlock(block, context) {
  const values = [];
  for (const operation of block) {
    const [name, label] = [operation.name, operation.label].map((text) => expand(text, context));
    values.push((await operations[operation.op]({ ...operation, name, label }, context)) ?? null);
  }
  return values;
}

export async function program({ body, ...inherited }) {
  const context = { path: "", ...inherited, events: {}, followUps: [], races: [] };
  temporal.setHandler(temporal.defineSignal("event"), (name, outcome) => void (context.events[name] = outcome));
  const value = await runBlock(body, context);
  // A deliberate difference: Temporal would abandon the losers here, whereas a job retries every step that it has called.
  await Promise.all(context.races);
  return { value, followUps: context.followUps };
}

export async function child(row) {
  return row;
}
