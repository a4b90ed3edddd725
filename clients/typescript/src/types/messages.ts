/** A job's id, or its queue and unique key. A key addresses its holder or, if it is free, the newest job that had it. */
export type Recipient = string | { queue: string; uniqueKey: string };

export interface SentMessage {
  /** The id of the job that has the message. */
  job: string;
  index: number;
  /** Whether the job already had a message with this key. */
  duplicate: boolean;
}

/** A message to a job. Its payload is not checked against `Payload`. */
export interface Message<Payload = unknown> {
  name: string;
  /** The message's position among those of its job with the same name, from 0. */
  index: number;
  payload: Payload;
  /** When the cluster stored the message, in RFC 3339 format. */
  sentAt: string;
}

export interface ReceiveOptions {
  /** How long to wait, counted from the first call. With 0, the call only looks for a message. */
  timeoutMs: number;
}
