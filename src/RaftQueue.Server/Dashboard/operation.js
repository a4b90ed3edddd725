// Shows the progress of a bulk operation. The operation continues on the cluster if the dashboard is closed.
import { html, useEffect, useState } from './lib/preact.js';
import { useLive } from './api.js';
import { count, plural } from './format.js';
import { Failure } from './parts.js';

/**
 * `id` is the operation ID that the cluster returned, and `done` is the verb for messages such as "12 jobs deleted". `finished`
 * is called when the operation completes.
 */
export function Operation({ id, done, close, finished }) {
  const [end, setEnd] = useState(null);
  const { data, error } = useLive(end ? null : `operations/${id}`, 500);
  useEffect(() => {
    if (data?.state !== 'done') return;
    setEnd(data);
    finished();
  }, [data]);
  const { matched, changed, skipped } = end ?? data ?? { matched: 0, changed: 0, skipped: 0 };
  if (error) return html`<${Failure} error=${error} />`;
  return html`
    <div class="notice ${end && 'good'} operation" role="status">
      ${
        end
          ? html`<span>${matched === 0 ? 'No matching jobs were found.' : `${plural(changed, 'job')} ${done}.`}
            ${skipped > 0 && ` ${count(skipped)} skipped: unique key in use, completed with an error, or being cancelled.`}</span>
          <button type="button" onClick=${close}>Close</button>`
          : html`<span>${plural(changed, 'job')} ${done} so far…</span><progress aria-label="In progress"></progress>`
      }
    </div>`;
}
