// Cancels a job together with its children and events, after counting them.
import { html, useState } from '../lib/preact.js';
import { change } from '../api.js';
import { plural } from '../format.js';
import { readJobs } from '../job-lists.js';
import { Action, Dialog } from '../parts.js';

const maxCounted = 20_000;
const affected = 'state=scheduled&state=blocked&state=ready&state=leased&state=dead';

/** Whether a job has waited for other jobs or has created any. Only the count distinguishes children from follow-up jobs. */
export const mayHaveTree = (job, flow) =>
  flow?.jobs.some((other) => other.parent === job.id) || (job.attempts.length > 0 && job.dependencies?.length > 0);

/** `started` receives the ID of the operation. */
export function CancelTree({ id, started }) {
  const [found, setFound] = useState(null);
  const countJobs = async () => setFound(await readJobs(`jobs?tree=${id}&${affected}`, 'cancelRequested', maxCounted));
  const close = () => setFound(null);
  const cancel = async () => {
    started((await change('POST', 'jobs/bulk', { action: 'cancel', filter: { tree: id } })).operation);
    close();
  };
  const total = found?.jobs.filter((job) => !job.cancelRequested).length ?? 0;
  const title = total === 0 ? 'Nothing to cancel' : `Cancel ${found.next ? 'at least ' : ''}${plural(total, 'job')}?`;
  return html`
    <${Action} kind="danger" press=${countJobs}>Cancel with children<//>
    ${
      found &&
      html`
      <${Dialog} title=${title} close=${close}>
        <p>This applies to the unfinished and dead jobs among this job, its children at any depth, and their events. Children
          ${' '}that are created meanwhile are included, but follow-up jobs are not.
          ${' '}No compensation runs, and there is no undo.</p>
        <div class="buttons">
          <button type="button" onClick=${close}>Go back</button>
          ${total > 0 && html`<${Action} kind="danger" press=${cancel}>Cancel jobs<//>`}
        </div>
      <//>`
    }`;
}
