// Writes openapi.ts, which compiles only if the client's types have every field of their schemas in the OpenAPI document. A new
// field of the API must be added to the client, or listed here with the reason.
//
// Usage: node openapi-types.mjs DOCUMENT
import { readFileSync, writeFileSync } from "node:fs";

const { schemas } = JSON.parse(readFileSync(process.argv[2], "utf8")).components;

// Each row has a schema or a field of one, the client's type for it, and the fields that the type does not have.
const models = [
  // The client converts payloadBase64 from and to a payload of bytes. Only createExternal sets a parent.
  ["JobSpec", "api.NewJob", "deduplicationKey payloadBase64 parent parentRevision"],
  ["Job", "api.Job", "payloadBase64"],
  ["LeasedJob", "leases.LeasedJob", "payloadBase64"],
  ["Retry", "api.JobOptions['retry']"],
  ["Unique", "api.JobOptions['unique']"],
  ["BatchResult.jobs", "api.EnqueuedJob"],
  ["Attempt", "api.Attempt"],
  ["Dependency", "api.Dependency"],
  ["JobReference", "api.Job['origin']"],
  ["LeaseStatus", "api.Job['lease']"],
  ["LeasedJob.lease", "leases.LeasedJob['lease']"],
  ["JobLog", "api.JobLogs"],
  ["JobLog.logs", "api.JobLogs['logs'][number]"],
  ["ScheduleSpec", "api.NewSchedule"],
  ["Schedule", "api.Schedule"],
  ["Schedule.lastError", "api.Schedule['lastError']"],
  ["BackfillRequest", "api.BackfillOptions"],
  ["Backfill", "api.Backfill"],
  ["Backfill.jobs", "api.Backfill['jobs'][number]"],
  ["Queue", "api.Queue"],
  ["QueueSettings", "api.QueueSettings"],
  ["QueueSettings.defaults", "api.QueueSettings['defaults']"],
  ["Rate", "api.Rate"],
  ["LimitSpec", "api.LimitSettings"],
  ["Limit", "api.Limit"],
  ["JobFilter", "api.JobFilter"],
  // The client follows a count to its end, and waits until an operation is done.
  ["JobCount", "api.JobCount", "next searchedPercent"],
  ["Operation", "api.Operation", "state"],
  // The queue is a separate argument.
  ["FollowUp", "api.NewJob", "queue payloadBase64"],
  // The worker adds the token, the log lines and the follow-ups.
  ["Reschedule", "api.NextRun", "token logs then payloadBase64 readMessages"],
  // Results are matched by position, and leases are timed by remainingMs. The worker does not expose the ids of follow-ups.
  ["TokenResult", "leases.LeaseResult", "token expiresAt then"],
  // The detail becomes the message. The type and the title only repeat the code.
  ["Problem", "api.RequestError", "type title detail"],
  // The client does not expose the job that a single validation error refers to.
  ["Problem.errors", "api.RequestError['errors'][number]", "jobId"],
  // The worker sends its name as worker, and chooses the other fields itself.
  ["LeaseRequest", "api.WorkerOptions", "finish maxJobs orderedBatchSize orderedBatchTypes prefetch waitMs worker"],
  ["LeaseResult", "leaseLoop.LeaseResponse"],
  // The worker handles these messages without a named type, so all their fields are listed.
  ["Ack", "{}", "token result logs then unlessCancelled"],
  [
    "Nack",
    "{}",
    "token error delayMs dead logs then thenOnlyIfDead resumeState resumePatch resumeBase resumeSequence progressed",
  ],
  [
    "Extends.extends",
    "{}",
    "token leaseMs progress progressSequence logs resumeState resumePatch resumeBase resumeSequence progressed",
  ],
  [
    "Releases.releases",
    "{}",
    "token reason started delayMs resumeState resumePatch resumeBase resumeSequence progressed " +
      "then dependsOn onDependencyFailure awaitMessage",
  ],
  ["NewLogLines", "{}", "at level message"],
];

function propertiesOf(schema) {
  if (schema.$ref) return propertiesOf(schemas[schema.$ref.split("/").at(-1)]);
  if (schema.allOf) return Object.assign({}, ...schema.allOf.map(propertiesOf));
  return schema.items ? propertiesOf(schema.items) : schema.properties;
}

const union = (names) => names.map((name) => JSON.stringify(name)).join(" | ") || "never";

const assertions = models.map(([path, type, omitted]) => {
  const fields = Object.keys(path.split(".").reduce((properties, name) => propertiesOf(properties[name]), schemas));
  const listed = omitted?.split(" ") ?? [];
  const missing = `Exclude<${union(fields)}, keyof NonNullable<${type}>>`;
  // The compiler names a field that is missing but not listed, and one that is listed but not missing.
  const name = path.replace(".", "_");
  return `interface ${name} extends Record<${missing}, true> {}
const ${name}: Exactly<${name}, ${union(listed)}> = { ${listed.map((field) => `${field}: true`)} };`;
});

writeFileSync(
  "openapi.ts",
  `import type * as api from "raftqueue";
import type * as leases from "./node_modules/raftqueue/dist/worker/leases.js";
import type * as leaseLoop from "./node_modules/raftqueue/dist/worker/lease-loop.js";
type Exactly<Missing, Listed extends keyof Missing> = Missing;
${assertions.join("\n")}\n`,
);
