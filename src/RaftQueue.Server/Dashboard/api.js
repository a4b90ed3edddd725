// The HTTP client for the node that served the dashboard, and the connection state. All API requests go through this module.
import { useEffect, useRef, useState } from './lib/preact.js';
import { hasDraft } from './drafts.js';

const requestTimeoutMs = 10_000;
const slowReadMs = 1000;

/**
 * A failed request, with the node's error message. `code` is the API's stable error code, `errors` lists the validation errors by
 * field, and `status` is the HTTP status, or 0 if there was no response.
 */
export class ApiError extends Error {
  constructor(status, problem) {
    super(
      problem.errors?.map((error) => `${error.pointer || 'Request'}: ${error.detail}`).join(' ') ||
        problem.detail ||
        problem.title,
    );
    this.status = status;
    this.code = problem.code;
    this.errors = problem.errors ?? [];
  }

  /** Whether the request may have taken effect. Status 502 comes from a proxy that lost its connection to the node. */
  get isOutcomeUnknown() {
    return [0, 500, 502, 504].includes(this.status);
  }
}

/**
 * The connection state, which `watchConnection` subscribes to. `unreachableSince` is the time at which the node stopped
 * responding, or null while it responds.
 */
export const connection = { unreachableSince: null, tokenRequired: false, isInApplication: false };
const watchers = new Set();

export function watchConnection(watcher) {
  watchers.add(watcher);
  return () => watchers.delete(watcher);
}

function setConnection(change) {
  if (Object.entries(change).every(([name, value]) => connection[name] === value)) return;
  Object.assign(connection, change);
  for (const watcher of watchers) watcher();
}

/** Fetches the permissions of a token without starting a session. */
export const describeToken = (token) => send('GET', 'session', { token });

/**
 * Exchanges the token for a session cookie, which scripts cannot read. The dashboard does not store the token. The page is
 * reloaded so that it holds no data that was loaded with another token.
 */
export async function signIn(token) {
  await send('POST', 'session', { token });
  location.reload();
}

/** Deletes the session cookie, and reloads the page so that it no longer shows or holds any of the cluster's data. */
export async function signOut() {
  try {
    await send('DELETE', 'session', {});
  } catch (error) {
    if (error.status !== 401) throw error; // 401 means that the session has already ended
  }
  location.reload();
}

/**
 * Sends a GET request, and throws an ApiError if it fails. `path` is relative to /v1/, as in `jobs?state=dead`. To preserve a
 * job's payload exactly, pass the parser from json.js as `parse`.
 */
export const get = (path, parse) => send('GET', path, { parse });

/** Yields the pages of a request that has a query, following the pagination cursors. */
export async function* getPages(path) {
  for (let next = ''; next !== undefined;) {
    const page = await get(`${path}${next && `&cursor=${encodeURIComponent(next)}`}`);
    yield page;
    next = page.next;
  }
}

/** Fetches all items of a list, such as `limits`. */
export async function getAll(list, query = '') {
  const items = [];
  for await (const page of getPages(`${list}?limit=1000${query}`)) items.push(...page[list]);
  return items;
}

/** Fetches all queues without their default headers, which lets the node compress the response. */
export const getQueues = () => getAll('queues', '&hideHeaders=true');

/** Sends a mutating request that must not be retried automatically. */
export const changeOnce = (method, path, body) => send(method, path, { body });

const newKey = () => [...crypto.getRandomValues(new Uint32Array(4))].map((part) => part.toString(36)).join('-');

/** Sends a request with an idempotency key, so that it can be retried safely after a connection failure. */
async function sendWithKey(method, path, body, condition, key) {
  const options = { body, headers: { ...condition, 'Idempotency-Key': key } };
  try {
    return await send(method, path, options);
  } catch (error) {
    if (error.status !== 0) throw error;
    return await send(method, path, options);
  }
}

/**
 * Sends a mutating request, and retries a POST after a connection failure. A string body is sent unchanged. If `version` is set,
 * the change applies only if the job still has that version.
 */
export function change(method, path, body, version) {
  const condition = version ? { 'If-Match': version } : {};
  return method === 'POST'
    ? sendWithKey(method, path, body ?? {}, condition, newKey())
    : send(method, path, { body, headers: condition });
}

/** @typedef {(method: string, path: string, body: object, condition: Record<string, string>) => Promise<any>} RepeatableChange */

/**
 * A hook for a form's conditional request. If the user submits the same request again, for example after a timeout, it has the
 * same idempotency key, so it neither takes effect twice nor fails because of its own first attempt.
 *
 * @returns {RepeatableChange}
 */
export function useRepeatableChange() {
  const [keys] = useState(() => new Map());
  return (...request) => {
    const identity = JSON.stringify(request);
    if (!keys.has(identity)) keys.set(identity, newKey());
    return sendWithKey(...request, keys.get(identity));
  };
}

/**
 * @param {string} method
 * @param {string} path
 * @param {{ body?: object | string, headers?: Record<string, string>, token?: string, parse?: (text: string) => any }} options
 */
async function send(method, path, { body, headers, token, parse = JSON.parse }) {
  headers = { ...headers, Accept: 'application/json' };
  if (token) headers.Authorization = `Bearer ${token}`;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  let response, text;
  try {
    response = await fetch(`v1/${path}`, {
      method,
      headers,
      body: typeof body === 'object' ? JSON.stringify(body) : body,
      redirect: connection.isInApplication ? 'manual' : 'follow',
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    text = await response.text();
  } catch {
    setConnection({ unreachableSince: connection.unreachableSince ?? Date.now() });
    throw new ApiError(0, { title: 'The node did not respond.' });
  }
  setConnection({ unreachableSince: null });
  const isSignedOut = response.type === 'opaqueredirect' || response.status === 401;
  if (isSignedOut && hasDraft())
    throw new ApiError(401, { title: 'Your session has ended. To keep your input, sign in again in another tab.' });
  // Only a navigation can lead to the application's sign-in page.
  if (isSignedOut && connection.isInApplication) {
    location.reload();
    throw new ApiError(401, { title: 'Your session has ended.' });
  }
  const value = text && response.headers.get('Content-Type')?.includes('json') ? (response.ok ? parse : JSON.parse)(text) : null;
  if (response.ok) return value;
  if (response.status === 401) setConnection({ tokenRequired: true });
  if (method === 'GET' && value?.code === 'no_leader') value.detail = 'The cluster has no leader. Retrying automatically…';
  throw new ApiError(response.status, value ?? { title: `The node returned HTTP ${response.status}.` });
}

/**
 * A hook that polls `path` every `everyMs` while the tab is visible. If a request fails, `data` keeps its last value. `refresh`
 * polls immediately, and a null path disables polling. `read` performs the request and must be a stable reference. With
 * `stopsIfSlow`, a slow read sets `isStopped`, and only `refresh` reads again.
 */
export function useLive(path, everyMs = 2000, read = get, { stopsIfSlow = false } = {}) {
  const [state, setState] = useState({ path, data: null, error: null, isStopped: false });
  const poll = useRef(() => {});
  useEffect(() => {
    let timer = 0;
    let newest = 0;
    let isStopped = false;
    poll.current = async () => {
      clearTimeout(timer);
      const own = ++newest; // used to discard stale responses to superseded requests
      if (path === null) return;
      const start = Date.now();
      isStopped = false;
      try {
        const data = document.hidden ? undefined : await read(path);
        if (own !== newest) return;
        isStopped = stopsIfSlow && Date.now() - start > slowReadMs;
        if (data !== undefined) setState({ path, data, error: null, isStopped });
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (own === newest) setState((before) => ({ path, data: before.path === path ? before.data : null, error, isStopped }));
      }
      if (own !== newest || isStopped) return;
      timer = setTimeout(poll.current, Math.max(everyMs, 3 * (Date.now() - start))); // back off if the query is expensive
    };
    const resume = () => isStopped || poll.current();
    poll.current();
    const stopWatching = watchConnection(resume);
    document.addEventListener('visibilitychange', resume);
    return () => {
      newest++;
      clearTimeout(timer);
      stopWatching();
      document.removeEventListener('visibilitychange', resume);
    };
  }, [path, everyMs, read]);
  const { data, error, isStopped } = state.path === path ? state : { data: null, error: null, isStopped: false };
  // Connection errors are omitted because the banner above every view already reports them.
  return { data, error: error?.status === 0 ? null : error, isStopped, refresh: () => poll.current() };
}
