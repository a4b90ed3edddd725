// Cancels a job together with its children and events, after counting them.
import { html } from '../lib/preact.js';
import { BulkButton } from '../bulk.js';
import { plural } from '../format.js';

export const effectOnTree =
  'This applies to the unfinished and dead jobs among this job, its children at any depth, and their events. Children that ' +
  'are created meanwhile are included, but follow-up jobs are not. No compensation runs, and there is no undo.';

/** Whether a job has waited for other jobs or has created any. Only the count distinguishes children from follow-up jobs. */
export const mayHaveTree = (job, flow) =>
  flow?.jobs.some((other) => other.parent === job.id) || (job.attempts.length > 0 && job.dependencies?.length > 0);

/** `started` receives the operation. */
export const CancelTree = ({ id, started }) => html`
  <${BulkButton} name="Cancel with children" action="cancel" filter=${{ tree: id }} started=${started} text=${effectOnTree}
    title=${(jobs) => `Cancel ${plural(jobs, 'job')}?`} />`;
