export { RaftQueue } from "./client.js";
export * from "./errors.js";
export { batchHandler, type BatchHandler } from "./worker/batch.js";
export type * from "./types/client.js";
export type * from "./types/jobs.js";
export type * from "./types/middleware.js";
export type * from "./types/schedules.js";
export type * from "./types/steps.js";
export type * from "./types/worker.js";
