// The filter for the job list. It is stored in the URL, so that it can be shared and the browser's Back button works.
import { dateTime, list } from './format.js';
import { countOf } from './parts.js';

/** The filter fields other than queue and state, which have their own drop-down lists. */
export const fields = {
  type: 'Type',
  payloadContains: 'Payload text',
  errorContains: 'Error text',
  tag: 'Tag',
  uniqueKey: 'Unique key',
  group: 'Group',
  schedule: 'Schedule',
  parent: 'Parent',
  tree: 'Tree',
  worker: 'Worker',
  holdsLimit: 'Held limit',
  error: 'Failure reason',
  failedAfter: 'Failed after',
  failedBefore: 'Failed before',
  createdAfter: 'Enqueued after',
  createdBefore: 'Enqueued before',
};

/** The filters that are only present or absent, each with the state of all its jobs and the phrase that follows "jobs". */
export const flags = {
  holdsGroup: { title: 'Holds its group', state: 'dead', phrase: ' holding a group' },
  unreadMessages: { title: 'Has unread messages', state: 'succeeded', phrase: ' that left messages unread' },
};

export const isTime = (name) => name.startsWith('created') || name.startsWith('failed');
export const shown = (name, value) => (isTime(name) ? dateTime(value) : value);
const hasFailed = (filter) => filter.failedAfter || filter.failedBefore;

/** Parses the filter in a URL into { field: [value, …] }, including the sort order but not the page cursor. */
export function read(address) {
  const names = ['queue', 'state', 'order', ...Object.keys(fields)].filter((name) => address.has(name));
  names.push(...Object.keys(flags).filter((name) => String(address.getAll(name)) === 'true'));
  return Object.fromEntries(names.map((name) => [name, address.getAll(name)]));
}

/** Returns the parameters of a URL that are neither in its filter nor the page cursor. */
export const unknownNames = (address) =>
  [...new Set(address.keys())].filter((name) => name !== 'cursor' && !Object.hasOwn(read(address), name));

export const flagsOf = (filter) => Object.entries(flags).filter(([name]) => filter[name]);

/** Whether a job in this state can match the filter's flags and failure times. */
export const fitsState = (filter, state) =>
  flagsOf(filter).every(([, flag]) => flag.state === state) &&
  (!hasFailed(filter) || ['dead', 'scheduled', 'retrying'].includes(state));

/** Describes the filter as a phrase that follows "jobs", such as " in billing with tag eu". */
export function words(filter) {
  const describe = (wanted) =>
    Object.entries(fields)
      .filter(([name]) => isTime(name) === wanted)
      .flatMap(([name, title]) => (filter[name] ?? []).map((value) => `${title.toLowerCase()} ${shown(name, value)}`));
  const [others, times] = [describe(false), describe(true)];
  const phrases = flagsOf(filter).map(([, { phrase }]) => phrase);
  if (others.length > 0) phrases.push(` with ${list(others)}`);
  if (times.length > 0) phrases.push(` (${list(times)})`);
  return `${filter.queue ? ` in ${filter.queue}` : ''}${phrases.join('')}`;
}

/** Counts the jobs in the given states, or returns null if the count cannot be derived from the sample. */
export function countJobs(sample, filter, wanted) {
  if (!sample || Object.keys(filter).some((name) => name in fields || name in flags)) return null;
  const queues = sample.queues.filter((queue) => !filter.queue || filter.queue.includes(queue.name));
  return queues.reduce((sum, queue) => sum + wanted.reduce((part, state) => part + countOf(queue, state), 0), 0);
}

/** Returns the order that a filter has unless the user chooses one. A tree has no order by state. */
export const defaultOrder = (filter) => (filter.tree || filter.uniqueKey ? 'newest' : 'state');

export const orderOf = (filter) => filter.order?.[0] ?? defaultOrder(filter);

/** Whether the cluster's version is too old for the flags, and for bulk changes by the newer fields. */
export const isOldCluster = (version) => version < 5;

export const needsUpgradeToChange = (filter, version) => isOldCluster(version) && Boolean(filter.schedule || hasFailed(filter));
