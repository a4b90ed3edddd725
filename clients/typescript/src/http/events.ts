import { after, onAbort, sleep, timeoutError } from "../async.js";
import type { Transport } from "../transport.js";
import type { ClientOptions, JobEvent, WatchOptions } from "../types/client.js";
import { encodeQuery } from "../wire.js";
import type { Exchange } from "./exchange.js";
import type { NodeWatch } from "./failover.js";

/** A node writes to an idle stream every 15 seconds, so a longer silence means that the connection is dead. */
const IDLE_TIMEOUT_MS = 40_000;
const RECONNECT_DELAY_MS = 100;

/** Streams job events, and resumes after the last complete message if a connection ends. */
export async function* watchEvents(
  transport: Transport,
  custom: ClientOptions["fetch"],
  queue: string | undefined,
  { after: position, signal }: WatchOptions,
): AsyncGenerator<JobEvent, void> {
  const path = queue === undefined ? "v1/events" : `v1/events?${encodeQuery({ queue })}`;
  for (let firstServer: number | undefined; ; await sleep(RECONNECT_DELAY_MS, signal)) {
    const stream = new EventStream(custom ?? fetch, position, signal);
    try {
      await transport.send({ method: "GET", path, signal, firstServer, exchange: stream.open });
      for await (const { id, event = "message", data } of stream.messages()) {
        signal?.throwIfAborted();
        // An id without data marks how far the node has read. Events of other types come from a newer server.
        position = id ?? position;
        if (data && (event === "message" || event === "gap")) yield { ...JSON.parse(data), id, isGap: event === "gap" };
      }
    } finally {
      stream.close();
    }
    firstServer = stream.nextServer;
  }
}

class EventStream {
  #controller = new AbortController();
  #watch: NodeWatch | undefined;
  #body: AsyncIterable<Uint8Array> | undefined;

  constructor(
    readonly send: NonNullable<ClientOptions["fetch"]>,
    readonly position: string | undefined,
    readonly signal: AbortSignal | undefined,
  ) {}

  get nextServer(): number | undefined {
    return this.#watch && (this.#watch.replacement ?? this.#watch.server + 1);
  }

  /** Keeps the body of a stream, and reports it to the transport as a response without content. */
  readonly open: Exchange = async ({ method, server, path, headers, timeoutMs, watch }) => {
    const { send, position } = this;
    const { signal } = (this.#controller = new AbortController());
    this.#watch = watch;
    if (position) headers["Last-Event-ID"] = position;
    return this.#within(timeoutMs, async () => {
      const response = await send(server + path, { method, headers, redirect: "manual", signal });
      if (response.status >= 300) return { status: response.status, text: await response.text() };
      if (!response.body || !response.headers?.get("Content-Type")?.startsWith("text/event-stream")) {
        this.close();
        throw new TypeError("The response is not an event stream.");
      }
      this.#body = response.body as AsyncIterable<Uint8Array>;
      return { status: 204, text: "" };
    }).catch((error) => ({ error, mayBeSent: false }));
  };

  /** Ends if the connection fails or its node is no longer ready. */
  async *messages(): AsyncGenerator<Record<string, string>, void> {
    const chunks = this.#body![Symbol.asyncIterator]();
    const decoder = new TextDecoder();
    for (let rest = ""; ;) {
      const chunk = await this.#within(IDLE_TIMEOUT_MS, () => chunks.next()).catch(() => undefined);
      if (!chunk || chunk.done) return;
      const messages = (rest + decoder.decode(chunk.value, { stream: true })).split("\n\n");
      rest = messages.pop()!;
      for (const text of messages) yield Object.fromEntries([...text.matchAll(/^(\w+): (.*)$/gm)].map((match) => match.slice(1)));
    }
  }

  close(): void {
    this.#controller.abort();
  }

  async #within<T>(timeoutMs: number, action: () => Promise<T>): Promise<T> {
    const expire = () => this.#controller.abort(timeoutError());
    const cleanups = [after(timeoutMs, expire), this.#watch?.start(expire), onAbort(this.signal, () => this.close())];
    try {
      return await action();
    } finally {
      for (const cleanup of cleanups) cleanup?.();
    }
  }
}
