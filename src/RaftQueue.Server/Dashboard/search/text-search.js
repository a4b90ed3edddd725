// Searches jobs by payload or error text. A search may have to read every job, so it runs once instead of being polled, shows its
// progress and can be cancelled. The node searches only while the next page is being requested.
import { html, useEffect, useRef, useState } from '../lib/preact.js';
import { ApiError } from '../api.js';
import { plural } from '../format.js';
import { readJobs } from '../job-lists.js';

/** @typedef {{ path?: string, status?: string, percent?: number, found?: number, data?: any, error?: ApiError }} Search */

export const isTextSearch = (filter) => 'payloadContains' in filter || 'errorContains' in filter;

/**
 * A hook like `useLive` that searches for the first `wanted` jobs. A null path disables it. `status` is "running", "done",
 * "cancelled" or "failed".
 */
export function useTextSearch(path, fields, wanted) {
  const [state, setState] = useState(/** @type {Search} */ ({}));
  const newest = useRef(0); // identifies the search that may still request pages
  const update = (change) => setState((before) => ({ ...(before.path === path && before), path, ...change }));
  const start = async () => {
    const own = ++newest.current;
    update({ status: 'running', percent: undefined, found: 0, error: null });
    try {
      const data = await readJobs(path, fields, wanted, (found, { jobs, searchedPercent }) => {
        if (own !== newest.current) return true;
        update({ percent: searchedPercent, found, ...(found > 0 && { data: { jobs: [...jobs] } }) });
        return false;
      });
      if (own === newest.current) update({ status: 'done', data });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (own === newest.current) update({ status: 'failed', error });
    }
  };
  const cancel = () => {
    newest.current++;
    update({ status: 'cancelled' });
  };
  useEffect(() => {
    if (path !== null) start();
    return () => {
      newest.current++;
      setState({});
    };
  }, [path]);
  return {
    status: 'running',
    ...(state.path === path && state),
    cancel,
    refresh: () => {
      start();
    },
  };
}

export function SearchStatus({ search: { status, percent, found, cancel, refresh } }) {
  const soFar = found > 0 ? ` ${plural(found, 'job')} found so far.` : '';
  const text = {
    running: `Searching…${percent === undefined ? '' : ` ${percent}%`}${soFar}`,
    cancelled: `The search was cancelled${percent === undefined ? '' : ` at ${percent}%`}.${soFar}`,
    done: 'Search results are not refreshed automatically.',
    failed: 'The search did not finish.',
  }[status];
  const isRunning = status === 'running';
  return html`
    <div class="operation search">
      <span role="status" class=${status === 'done' ? 'quiet' : ''}>${text}</span>
      ${
        isRunning &&
        html`<progress key=${percent === undefined} aria-label="Search progress" max="100"
        ...${percent === undefined ? {} : { value: percent }}></progress>`
      }
      <button type="button" onClick=${isRunning ? cancel : refresh}>${isRunning ? 'Cancel search' : 'Search again'}</button>
    </div>`;
}
