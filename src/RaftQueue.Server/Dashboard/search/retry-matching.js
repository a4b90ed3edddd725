// Retries the dead jobs that have one failure reason. A bulk operation cannot filter by reason, but it can by error text or ID.
import { change, get, getQueues } from '../api.js';
import { queryOf } from '../address.js';
import { countSelected } from '../bulk.js';
import { headline, withoutIds } from '../format.js';
import { bulkFilter, literalsOf, maxIds, readJobs, waitForOperation } from '../job-lists.js';
import { deadReasons } from '../parts.js';
import { isRestricted } from '../session.js';

const maxCandidates = 3;

const reasonOf = (job) => (job.error ? withoutIds(headline(job.error)) : deadReasons[job.reason]);

/** The API request that counts the dead jobs of a filter by reason. */
export function reasonsPath(filter) {
  const { queue, state: _, order: __, ...criteria } = filter;
  return `${queue ? `queues/${encodeURIComponent(queue[0])}/` : ''}dead/reasons?${queryOf(criteria)}`;
}

/**
 * Returns a text that the errors of the group contain and no others do, or null. Every literal part of the reason meets the first
 * condition, and the cluster's counts show whether it meets the second.
 */
async function findDistinctiveText(filter, reason) {
  const { error: [searched] = [''], ...criteria } = filter;
  const isInGroup = ({ error }) => (!reason || error === reason) && error?.toLowerCase().includes(searched.toLowerCase());
  for (const text of literalsOf(reason ?? searched).slice(0, maxCandidates)) {
    const { reasons, others } = await get(reasonsPath({ ...criteria, errorContains: text }));
    if (reasons.length > 0 && !others && reasons.every(isInGroup)) return text;
  }
  return null;
}

/**
 * Counts the jobs that `filter` selects and that have the `reason`, if there is one. `requests` are the bulk operations that
 * together retry them. `report` is that of `countSelected`.
 */
export async function countMatching(filter, reason, report) {
  const errorContains = await findDistinctiveText(filter, reason);
  if (errorContains === null) return await countByIds(filter, reason, report);
  const byText = { ...bulkFilter(filter), error: undefined, errorContains };
  const { count, countedAt } = await countSelected('retry', byText, report);
  // A token that is limited to some queues must name one in each operation.
  const filters =
    filter.queue || !isRestricted()
      ? [byText]
      : (await getQueues()).filter(({ counts }) => counts.dead > 0).map(({ name }) => ({ ...byText, queue: name }));
  return { count, requests: filters.map((part) => ({ filter: part, countedAt })) };
}

async function countByIds(filter, reason, report) {
  const { countedAt } = await get(`jobs/count?${queryOf({ queue: filter.queue, state: 'dead' })}`);
  const path = `jobs?${queryOf({ ...filter, order: 'oldest' })}`;
  const listed = await readJobs(path, 'queue,reason,error', Infinity, (count) => !report({ count }));
  const jobs = listed.jobs.filter((job) => !reason || reasonOf(job) === reason);
  const requests = [];
  for (const [queue, own] of Map.groupBy(jobs, (job) => job.queue)) {
    const ids = own.map((job) => job.id);
    while (ids.length > 0) requests.push({ filter: { queue, state: 'dead', id: ids.splice(0, maxIds) }, countedAt });
  }
  return { count: jobs.length, requests };
}

/**
 * Runs the `requests` of `countMatching`, and returns their totals. `report` receives the totals so far, and whether the page
 * must stay open because the cluster has not accepted the last operation yet.
 */
export async function retryMatching(requests, report) {
  const total = { changed: 0, skipped: 0, skippedBy: undefined, needsPage: true };
  const confirmLeaving = (event) => {
    if (total.needsPage) event.preventDefault();
  };
  window.addEventListener('beforeunload', confirmLeaving);
  try {
    report(total);
    for (const request of requests) {
      const { operation } = await change('POST', 'jobs/bulk', { action: 'retry', ...request });
      total.needsPage = request !== requests.at(-1);
      report(total);
      const { changed, skipped, skippedBy = {} } = await waitForOperation(operation);
      total.changed += changed;
      total.skipped += skipped;
      for (const [reason, jobs] of Object.entries(skippedBy))
        total.skippedBy = { ...total.skippedBy, [reason]: (total.skippedBy?.[reason] ?? 0) + jobs };
    }
    return total;
  } finally {
    window.removeEventListener('beforeunload', confirmLeaving);
  }
}
