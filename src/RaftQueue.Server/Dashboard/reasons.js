// Groups the dead jobs that match a filter by the most informative line of their error, so that a whole group can be retried.
import { html, useRef, useState } from './lib/preact.js';
import { get, useLive } from './api.js';
import { to } from './address.js';
import { count, plural } from './format.js';
import { Action, breakable, deadReasons } from './parts.js';
import { reasonsPath, retryMatching } from './search/retry-matching.js';
import { may } from './session.js';

/** Fetches the number of dead jobs for each failure reason. */
async function read(path) {
  const { reasons, others } = await get(path);
  return { counts: new Map(reasons.map(({ error, reason, count: jobs }) => [error ?? deadReasons[reason], jobs])), others };
}

/** `path` is the API request that lists the jobs, and `filter` is the same filter as parsed from the URL. */
export function Reasons({ path, filter, retried }) {
  const { data, error, refresh } = useLive(reasonsPath(filter), 30_000, read);
  const known = useRef(new Set()); // a reason stays listed after its jobs are gone, so that the layout does not shift
  // Errors are not shown here because the job list below already shows them.
  if (!data) return !error && html`<p class="card quiet late" role="status">Loading failure reasons…</p>`;
  for (const reason of data.counts.keys()) known.current.add(reason);
  if (known.current.size === 0) return null;
  const finished = () => Promise.all([refresh(), retried()]);
  const text = filter.error?.[0];
  const all = data.counts.values().reduce((sum, jobs) => sum + jobs, data.others ?? 0);
  return html`
    <section class="card reasons" aria-label="Failure reasons">
      <h2 title="Errors that differ only in IDs and numbers, other than status codes, are grouped.">Failure reasons</h2>
      <ul>
        ${
          text &&
          data.counts.size > 1 &&
          html`<${Group} key="" reason=${`All matching "${text}"`} jobs=${all} path=${path} filter=${filter}
            finished=${finished} />`
        }
        ${[...known.current].map(
          (reason) => html`
          <${Group} key=${reason} reason=${reason} jobs=${data.counts.get(reason) ?? 0} path=${path} filter=${filter}
            link=${to('jobs', '', { ...filter, error: reason })} finished=${finished} />`,
        )}
      </ul>
      ${data.others && html`<p class="quiet">${plural(data.others, 'job')} failed for other reasons.</p>`}
    </section>`;
}

/** One failure reason. Without a `link`, the group covers all jobs that `path` lists, regardless of their reason. */
function Group({ reason, jobs, path, filter, link, finished }) {
  const [progress, setProgress] = useState(null);
  const retryAll = async () => {
    let result = null;
    try {
      const { changed, skipped } = await retryMatching(path, filter, link ? reason : null, (total) =>
        setProgress(total.needsPage ? `${count(total.changed)} so far. Keep this page open…` : 'Retrying in the background…'),
      );
      result = `${count(changed)} retried${skipped > 0 ? `, ${count(skipped)} skipped` : ''}`;
    } finally {
      setProgress(result);
      await finished();
    }
  };
  const name = breakable(reason);
  const question = {
    title: `Retry ${plural(jobs, 'job')}?`,
    text: `${reason}. The jobs will run again with their attempt counts reset.`,
    yes: 'Retry jobs',
  };
  return html`
    <li>
      ${link ? html`<a class="clip" href=${link} title=${reason}>${name}</a>` : html`<strong class="clip">${name}</strong>`}
      <span role="status">${progress}</span>
      <span>${plural(jobs, 'job')}</span>
      ${
        may('operate') &&
        html`<${Action} press=${retryAll} question=${question} disabled=${jobs === 0}
        label="Retry matching: ${reason}">Retry matching<//>`
      }
    </li>`;
}
