import { withTimeout } from "../async.js";
import type { ClientOptions } from "../types/client.js";
import { failedToConnect, type Exchange } from "./exchange.js";

/** Sends requests with the given function, or with the global `fetch`. */
export function fetchExchange(custom: ClientOptions["fetch"]): Exchange {
  return async ({ method, server, path, headers, body, timeoutMs, watch, signal }) => {
    let stopWatch: (() => void) | undefined;
    try {
      return await withTimeout(timeoutMs, signal, async (signal, expire) => {
        stopWatch = watch?.start(expire);
        const response = await (custom ?? fetch)(server + path, { method, headers, body, redirect: "manual", signal });
        return { status: response.status, text: await response.text() };
      });
    } catch (error) {
      // The reason of an aborted signal is the caller's value, which says nothing about the connection.
      return { error, mayBeSent: signal?.aborted || !failedToConnect(error) };
    } finally {
      stopWatch?.();
    }
  };
}
