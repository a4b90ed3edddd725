// The permissions of the signed-in token. The dashboard uses them only to hide controls, because the cluster enforces them.
import { connection, get } from './api.js';
import { hasDraft } from './drafts.js';

/**
 * The response to GET /v1/session. It is null until the first response, and no view is rendered before that. `token` is absent if
 * the cluster requires no token.
 */
export let session = null;

/** Fetches the session. If another tab has signed in with a different token, the page is reloaded to discard its data. */
export async function readSession(path) {
  const current = await get(path);
  const identity = ({ token, user, roles, queues, payloads }) => JSON.stringify([token, user, roles, queues, payloads]);
  if (session && identity(session) !== identity(current) && !hasDraft()) location.reload();
  session ??= current;
  connection.isInApplication = session.user !== undefined;
  return session;
}

export const hasRole = ({ roles }, role) => roles.includes(role) || roles.includes('admin');

/** Whether the token has a role. The cluster returns only the token's queues, so the role applies to everything that is shown. */
export const may = (role) => session !== null && hasRole(session, role);

/** Whether payloads and schedules can be edited. An application grants this separately, because payloads can select code. */
export const mayEdit = () => may('operate') && (session.user === undefined || may('enqueue'));

/** Whether the token is limited to some queues. */
export const isRestricted = () => !session.queues.includes('*');

/** Whether a queue matches one of the token's patterns. */
export const isAccessible = (queue) =>
  session.queues.some((pattern) => (pattern.endsWith('*') ? queue.startsWith(pattern.slice(0, -1)) : queue === pattern));

/** The message for an empty list of queues, if the token is restricted. */
export const noAccessibleQueues = () => `No queues match your patterns: ${session.queues.join(', ')}.`;
