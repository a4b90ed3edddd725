import type { NodeWatch } from "./failover.js";

export interface HttpRequest {
  method: string;
  /** The base URL of the server, with a trailing slash. */
  server: string;
  path: string;
  headers: Record<string, string>;
  body: string | undefined;
  /** Whether the request has the jobs of several callers. */
  isShared: boolean | undefined;
  timeoutMs: number;
  /** Makes the request time out early if it should move to another server. */
  watch?: NodeWatch;
  signal: AbortSignal | undefined;
}

/** A complete response, or the reason why there is none. `mayBeSent` is false only if the server cannot have the request. */
export type HttpResult = { status: number; text: string } | { error: unknown; mayBeSent: boolean };

/** Sends a request once, and follows no redirect. */
export type Exchange = (request: HttpRequest) => Promise<HttpResult>;

type SystemError = { message?: string; code?: unknown; syscall?: string } | undefined;

/** `fetch` wraps the system's error. For a host with several addresses, that is an `AggregateError` of connection failures. */
export function rootCause(error: unknown): SystemError {
  const cause = (error as Error | undefined)?.cause ?? error;
  return (cause instanceof AggregateError ? cause.errors[0] : cause) as SystemError;
}

/** Whether the error proves that nothing was sent: the name, the connection or the server's certificate was the problem. */
export function failedToConnect(error: unknown): boolean {
  const cause = rootCause(error);
  return (
    cause?.syscall === "connect" ||
    cause?.syscall === "getaddrinfo" ||
    cause?.message === "bad port" ||
    /^(ECONNREFUSED|UND_ERR_CONNECT_TIMEOUT|ERR_SSL_WRONG_VERSION_NUMBER|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$|CERT/.test(
      `${cause?.code}`,
    )
  );
}
