// Usage: node client.js ADDRESS single|batch
import assert from "node:assert/strict";
import {
  AnonymousAuthenticationProvider,
  createUntypedNumber,
  createUntypedObject,
  createUntypedString,
  type UntypedObject,
} from "@microsoft/kiota-abstractions";
import { DefaultRequestAdapter } from "@microsoft/kiota-bundle";
import { createApiClient } from "./TypeScript/apiClient.js";

const [address, form] = process.argv.slice(2);
const queue = `typescript-${form}`;
const adapter = new DefaultRequestAdapter(new AnonymousAuthenticationProvider());
adapter.baseUrl = address;
const api = createApiClient(adapter).v1;

const job = { type: "greet", payload: createUntypedObject({ name: createUntypedString("Ada") }) };
await api.queues.byQueue(queue).jobs.post(form === "batch" ? { jobs: [job] } : job);

const leased = (await api.leases.post({ queues: [queue] }))!.jobs![0];
assert.equal((leased.payload as UntypedObject).getValue().name.getValue(), "Ada");

const result = createUntypedObject({ sent: createUntypedNumber(7) });
await api.leases.ack.post({ acks: [{ token: leased.lease!.token, result }] });
const stored = await (await fetch(`${address}/v1/jobs/${leased.id}`)).json();
assert.deepEqual([stored.state, stored.payload, stored.result], ["succeeded", { name: "Ada" }, { sent: 7 }]);
