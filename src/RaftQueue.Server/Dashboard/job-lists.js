// Reads paginated job lists, and retries jobs safely even if the list is a few seconds out of date.
import { ApiError, change, get } from './api.js';
import { withoutIds } from './format.js';
import { flags } from './job-filter.js';

/** The number of IDs that one bulk filter may have. */
export const maxIds = 100;
const maxPageSize = 1000;
const pollMs = 200;

/** Whether an error contains the text, either literally or after its IDs and numbers are replaced with #. */
const has = (error, text) => [error, withoutIds(error)].some((one) => one.toLowerCase().includes(text));

/**
 * Returns the first `wanted` jobs that match a filter, with the given `fields`, and `next`, the cursor after them. The cluster
 * may return a short or empty page even if there are more jobs, so this function keeps reading until it has enough jobs or
 * `isEnough(found, { jobs, searchedPercent })` is true. The `error` filter selects a failure reason, in which # replaces IDs and
 * numbers, and is applied here.
 *
 * @param {(found: number, progress: { jobs: any[], searchedPercent?: number }) => boolean} isEnough
 */
export async function readJobs(path, fields, wanted = Infinity, isEnough = () => false) {
  const query = new URLSearchParams(path.split('?')[1]);
  query.set('fields', fields);
  const error = query.get('error')?.toLowerCase();
  query.delete('error');
  if (String(query.getAll('state')) === 'retrying') {
    query.delete('state');
    query.set('retrying', 'true');
  }
  const jobs = [];
  let next, searchedPercent;
  do {
    query.set('limit', String(error ? Math.min(maxPageSize, 4 * wanted) : Math.min(maxPageSize, wanted - jobs.length)));
    if (next) query.set('cursor', next);
    const page = await get(`jobs?${query}`);
    jobs.push(...page.jobs.filter((job) => !error || has(job.error ?? '', error)));
    ({ next, searchedPercent } = page);
  } while (next && jobs.length < wanted && !isEnough(jobs.length, { jobs, searchedPercent }));
  return { jobs, next };
}

/** Converts a filter from the URL to that of a bulk operation. */
export function bulkFilter(filter) {
  const { order: _, ...criteria } = filter;
  const valueOf = (name, values) => (name in flags ? true : name === 'tag' ? values : values[0]);
  return Object.fromEntries(Object.entries(criteria).map(([name, values]) => [name, valueOf(name, values)]));
}

/** Waits until a bulk operation is done, and returns its counts. */
export async function waitForOperation(id) {
  for (;;) {
    const operation = await get(`operations/${id}`).catch((error) => {
      throw new ApiError(0, { title: error.message }); // the operation continues, so its outcome is unknown
    });
    if (operation.state === 'done') return operation;
    await new Promise((resolve) => {
      setTimeout(resolve, pollMs);
    });
  }
}

/** Whether a job is external and was completed with an error, like a rejected approval. Only its own page reopens it. */
export const isRejected = ({ state, reason }) => state === 'dead' && reason === 'external';

/**
 * Retries a job. Returns false instead if it is rejected, or is no longer dead or cancelled, because a retry would otherwise
 * rerun a job that has succeeded since the list was read.
 */
export async function retry(id) {
  const job = await get(`jobs/${id}`);
  if ((job.state !== 'dead' && job.state !== 'cancelled') || isRejected(job)) return false;
  await change('POST', `jobs/${id}/retry`);
  return true;
}
