// Retries the dead jobs that have one failure reason. A bulk operation cannot filter by reason, but it can by error text or ID.
import { change, get, getAll } from '../api.js';
import { to } from '../address.js';
import { headline, withoutIds } from '../format.js';
import { bulkFilter, maxIds, readJobs, waitForOperation } from '../job-lists.js';
import { deadReasons } from '../parts.js';
import { isRestricted } from '../session.js';

const maxTextBytes = 256;
const maxCandidates = 3;

const reasonOf = (job) => (job.error ? withoutIds(headline(job.error)) : deadReasons[job.reason]);
const truncate = (text) => text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(maxTextBytes)).read);

/** The API request that counts the dead jobs of a filter by reason. */
export function reasonsPath(filter) {
  const { queue, state: _, order: __, ...criteria } = filter;
  const query = to('', '', criteria).split('?')[1];
  return `${queue ? `queues/${queue}/` : ''}dead/reasons${query ? `?${query}` : ''}`;
}

/**
 * Returns a text that the errors of the group contain and no others do, or null. Every literal part of the reason meets the first
 * condition, and the cluster's counts show whether it meets the second.
 */
async function findDistinctiveText(filter, reason) {
  const { error: [searched] = [''], ...criteria } = filter;
  const isInGroup = ({ error }) => (!reason || error === reason) && error?.toLowerCase().includes(searched.toLowerCase());
  const parts = (reason ?? searched).split('#').filter((part) => part.trim());
  parts.sort((one, other) => other.length - one.length);
  for (const text of parts.slice(0, maxCandidates).map(truncate)) {
    const { reasons, others } = await get(reasonsPath({ ...criteria, errorContains: text }));
    if (reasons.length > 0 && !others && reasons.every(isInGroup)) return text;
  }
  return null;
}

/** Returns the filters of the bulk operations that together select the group. */
async function plan(path, filter, reason) {
  const errorContains = await findDistinctiveText(filter, reason);
  if (errorContains !== null) {
    const byText = { ...bulkFilter(filter), error: undefined, errorContains };
    if (filter.queue || !isRestricted()) return [byText];
    // A token that is limited to some queues must name one in each operation.
    return (await getAll('queues')).filter(({ counts }) => counts.dead > 0).map(({ name }) => ({ ...byText, queue: name }));
  }
  const oldestFirst = path.replace('order=newest', 'order=oldest');
  const jobs = (await readJobs(oldestFirst, 'queue,reason,error')).jobs.filter((job) => !reason || reasonOf(job) === reason);
  const filters = [];
  for (const [queue, own] of Map.groupBy(jobs, (job) => job.queue)) {
    while (own.length > 0) filters.push({ queue, state: 'dead', id: own.splice(0, maxIds).map((job) => job.id) });
  }
  return filters;
}

/**
 * Retries the jobs that `path` and `filter` select and that have the `reason`, if there is one. `report` receives the totals so
 * far, and whether the page must stay open because the cluster has not accepted the last operation yet.
 */
export async function retryMatching(path, filter, reason, report) {
  const total = { changed: 0, skipped: 0, needsPage: true };
  const confirmLeaving = (event) => {
    if (total.needsPage) event.preventDefault();
  };
  window.addEventListener('beforeunload', confirmLeaving);
  try {
    report(total);
    const filters = await plan(path, filter, reason);
    for (const part of filters) {
      const { operation } = await change('POST', 'jobs/bulk', { action: 'retry', filter: part });
      total.needsPage = part !== filters.at(-1);
      report(total);
      const { changed, skipped } = await waitForOperation(operation);
      total.changed += changed;
      total.skipped += skipped;
    }
    return total;
  } finally {
    window.removeEventListener('beforeunload', confirmLeaving);
  }
}
