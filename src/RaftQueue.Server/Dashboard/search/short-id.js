// Finds a job by the short ID that lists show. The cluster has no index for it, so this reads the IDs of all jobs, newest first.
import { html, useEffect, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { ApiError, getPages } from '../api.js';
import { plural, shortId } from '../format.js';
import { Empty, Failure, Heading } from '../parts.js';

/** @param {string} text */
export const isShortId = (text) => /^#?[0-9a-v]{7}$/.test(text);

/** @param {{ id: string }} props `id` may lack its # */
export function ShortIdSearch({ id }) {
  const wanted = id.replace(/^#?/, '#');
  const [{ searched, isDone, error }, setState] = useState({ searched: 0, isDone: false, error: null });
  useEffect(() => {
    let isShown = true;
    const update = (change) => setState((before) => ({ ...before, ...change }));
    const search = async () => {
      let total = 0;
      for await (const { jobs } of getPages('jobs?order=newest&fields=id&limit=1000')) {
        if (!isShown) return;
        const job = jobs.find((one) => shortId(one.id) === wanted);
        if (job) return location.replace(to('jobs', job.id));
        update({ searched: (total += jobs.length) });
      }
      update({ isDone: true });
    };
    search().catch((problem) => {
      if (!(problem instanceof ApiError)) throw problem;
      update({ error: problem });
    });
    return () => {
      isShown = false;
    };
  }, []);
  const status = isDone
    ? `No job has the short ID ${wanted}. Finished jobs are retained for a limited time.`
    : `Searching… ${plural(searched, 'job')} read so far.`;
  return html`
    <${Heading} title="Job ${wanted}"><a class="button" href=${to('jobs')}>All jobs</a><//>
    ${error ? html`<${Failure} error=${error} />` : html`<${Empty}><span role="status">${status}</span><//>`}`;
}
