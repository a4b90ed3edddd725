/** A child job in the form of the HTTP API. */
export interface EncodedChild {
  queue?: string;
  type?: string;
  payload?: unknown;
  payloadBase64?: string;
  ref?: string;
}

/** Identifies a list of children, in the same way in all clients. */
export async function digestOf(children: readonly EncodedChild[]): Promise<string> {
  const rows = children.map(({ queue, type = null, payload = null, payloadBase64 }) => [queue, type, payloadBase64 ?? payload]);
  return (await sha256(sortedJson(rows))).slice(0, 16);
}

/** Returns hexadecimal digits. Web Crypto is only the fallback, because Node.js runs it on a pool that handlers can occupy. */
export async function sha256(text: string): Promise<string> {
  const nodeCrypto = globalThis.process?.getBuiltinModule?.("node:crypto");
  if (nodeCrypto) return nodeCrypto.createHash("sha256").update(text).digest("hex");
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text)));
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** A replacer cannot sort the keys, because objects list their integer keys in numeric order. */
function sortedJson(value: unknown): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(sortedJson)}]`;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([name, member]) => `${JSON.stringify(name)}:${sortedJson(member)}`)}}`;
}
