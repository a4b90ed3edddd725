// Reads paginated job lists, and retries jobs safely even if the list is a few seconds out of date.
import { ApiError, change, get } from './api.js';
import { withoutIds } from './format.js';
import { flags } from './job-filter.js';

/** The number of IDs that one bulk filter may have. */
export const maxIds = 100;
const maxPageSize = 1000;
const maxTextBytes = 256;
const pollMs = 200;

/** Whether an error contains the text, either literally or after its IDs and numbers are replaced with #. */
const has = (error, text) => [error, withoutIds(error)].some((one) => one.toLowerCase().includes(text.toLowerCase()));

const truncate = (text) => text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(maxTextBytes)).read);

/** Returns the texts that every error with this failure reason contains, longest first, as values for `errorContains`. */
export const literalsOf = (reason) =>
  reason
    .split('#')
    .filter((part) => part.trim())
    .map(truncate)
    .sort((one, other) => other.length - one.length);

/** Returns the literal part of a reason that is rarest in a sample of the jobs. The longest is often just an exception's type. */
async function rarestLiteral(query, reason) {
  const literals = literalsOf(reason);
  if (literals.length < 2) return literals[0];
  const sample = new URLSearchParams(query);
  sample.delete('cursor');
  sample.set('fields', 'error');
  const { jobs } = await get(`jobs?${sample}`);
  const frequency = (literal) => jobs.filter(({ error }) => error?.includes(literal)).length;
  return literals.toSorted((one, other) => frequency(one) - frequency(other))[0];
}

/**
 * Returns the first `wanted` jobs that match a filter, with the given `fields`, and `next`, the cursor after them. The cluster
 * may return a short or empty page even if there are more jobs, so this function keeps reading until it has enough jobs or
 * `isEnough(found, { jobs, searchedPercent })` is true. The `error` filter selects a failure reason, in which # replaces IDs and
 * numbers. The cluster searches for a part of it, and the rest is compared here.
 *
 * @param {(found: number, progress: { jobs: any[], searchedPercent?: number }) => boolean} isEnough
 */
export async function readJobs(path, fields, wanted = Infinity, isEnough = () => false) {
  const query = new URLSearchParams(path.split('?')[1]);
  const error = query.get('error');
  query.delete('error');
  if (String(query.getAll('state')) === 'retrying') {
    query.delete('state');
    query.set('retrying', 'true');
  }
  const literal = error && !query.has('errorContains') && (await rarestLiteral(query, error));
  if (literal) query.set('errorContains', literal);
  query.set('fields', fields);
  const jobs = [];
  let next, searchedPercent;
  do {
    query.set('limit', String(Math.min(maxPageSize, error && next ? 4 * wanted : wanted - jobs.length)));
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

/** Runs a bulk operation to its end, and returns its counts. `request` has the action and its options. */
export async function changeJobs(request, filter) {
  const { operation } = await change('POST', 'jobs/bulk', { ...request, filter });
  return await waitForOperation(operation);
}

/** A job that was moved to another queue is cancelled, but only its copy can run. */
export const canRetry = (job) => (job.state === 'dead' || job.state === 'cancelled') && !job.movedTo;

/** Whether a job is external and was completed with an error, like a rejected approval. Only its own page reopens it. */
export const isRejected = ({ state, reason }) => state === 'dead' && reason === 'external';

/**
 * Retries a job. Returns false instead if it is rejected, or is no longer dead or cancelled, because a retry would otherwise
 * rerun a job that has succeeded since the list was read.
 */
export async function retry(id) {
  const job = await get(`jobs/${id}`);
  if (!canRetry(job) || isRejected(job)) return false;
  await change('POST', `jobs/${id}/retry`);
  return true;
}
