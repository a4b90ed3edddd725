// Counts the jobs that a bulk change would select, and asks. The change then leaves out what was created or failed later.
import { html, useEffect, useState } from './lib/preact.js';
import { queryOf } from './address.js';
import { ApiError, change, getPages } from './api.js';
import { Field, FormDialog } from './form-dialog.js';
import { plural } from './format.js';
import { effectOnDependents } from './job/dependents.js';
import { Dialog, Failure } from './parts.js';

/**
 * @typedef {{ count: number, countedAt?: string }} Count
 * @typedef {(progress: { count: number, percent?: number }) => boolean} Report returns false if the count is no longer needed
 */

/**
 * @param {string} action
 * @param {Record<string, unknown>} filter the filter of the bulk operation
 * @param {Report} report
 * @returns {Promise<Count>}
 */
export async function countSelected(action, filter, report) {
  const total = { count: 0, countedAt: undefined };
  for await (const page of getPages(`jobs/count?${queryOf({ ...filter, action })}`)) {
    total.count += page.count;
    total.countedAt ??= page.countedAt;
    if (!report({ count: total.count, percent: page.searchedPercent })) break;
  }
  return total;
}

/**
 * @param {object} props and those of `FormDialog`
 * @param {(report: Report) => Promise<Count>} props.count
 * @param {(count: number) => string} props.title
 * @param {(counted: any, values: Record<string, string>) => Promise<unknown>} props.start receives the result of `count`
 * @param {() => void} props.close
 */
function CountDialog({ count, title, start, close, ...form }) {
  const [{ counted, progress, error }, setState] = useState({ counted: null, progress: null, error: null });
  useEffect(() => {
    let isOpen = true;
    const update = (part) => setState((before) => ({ ...before, ...part }));
    const report = (soFar) => {
      update({ progress: soFar });
      return isOpen;
    };
    count(report).then(
      (result) => update({ counted: result }),
      (problem) => {
        if (!(problem instanceof ApiError)) throw problem;
        update({ error: problem });
      },
    );
    return () => {
      isOpen = false;
    };
  }, []);
  if (counted?.count > 0)
    return html`<${FormDialog} ...${form} title=${title(counted.count)} submit=${(values) => start(counted, values)}
      close=${close} />`;
  const soFar = progress?.percent !== undefined && ` ${progress.percent}% searched, ${plural(progress.count, 'job')} so far.`;
  return html`
    <${Dialog} title=${error ? 'The count failed' : counted ? 'No matching jobs' : 'Counting…'} close=${close}>
      ${error ? html`<${Failure} error=${error} />` : html`<p role="status">Nothing has been changed.${soFar}</p>`}
      <div class="buttons"><button type="button" onClick=${close}>Go back</button></div>
    <//>`;
}

/**
 * A button that opens a `CountDialog`, which receives the other properties, and stays open if the button is no longer offered.
 *
 * @param {{ name: string, label?: string, kind?: string, isOffered?: boolean, disabled?: boolean }} props
 */
export function CountButton({ name, label, kind, isOffered = true, disabled, ...dialog }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    ${
      isOffered &&
      html`<button type="button" class=${kind} aria-label=${label} disabled=${disabled}
        onClick=${() => setOpen(true)}>${name}</button>`
    }
    ${isOpen && html`<${CountDialog} ...${dialog} kind=${kind} close=${() => setOpen(false)} />`}`;
}

/** The wording of each action. `done` is the verb in its result. */
export const bulkActions = {
  retry: { verb: 'Retry', done: 'retried', text: 'The jobs will run again with their attempt counts reset.' },
  move: { verb: 'Move', done: 'moved', text: 'The jobs will continue there under new IDs, with their attempt counts reset.' },
  cancel: {
    verb: 'Cancel',
    done: 'cancelled',
    kind: 'danger',
    text: `Waiting jobs will not run. Running jobs are signaled to stop, but may still finish. ${effectOnDependents('cancel')}`,
  },
  delete: { verb: 'Delete', done: 'deleted', kind: 'danger', text: `This cannot be undone. ${effectOnDependents('delete')}` },
};

/**
 * A `CountButton` that starts one bulk operation.
 *
 * @param {object} props
 * @param {keyof typeof bulkActions} props.action
 * @param {Record<string, unknown>} props.filter
 * @param {(operation: { id: string, done: string }) => void} props.started
 */
export function BulkButton({ action, filter, started, ...button }) {
  const { verb, done, kind, text } = bulkActions[action];
  const start = async ({ countedAt }, { queue }) => {
    // A tree includes its later children, which would otherwise run on without their parents.
    const request = { action, filter, to: queue?.trim(), countedAt: filter.tree ? undefined : countedAt };
    started({ id: (await change('POST', 'jobs/bulk', request)).operation, done });
  };
  return html`
    <${CountButton} kind=${kind} text=${text} yes="${verb} jobs" start=${start}
      count=${(report) => countSelected(action, filter, report)} ...${button}>
      ${action === 'move' && html`<${Field} label="To queue" name="queue" required />`}
    <//>`;
}

const effectOfRetryNow =
  'The jobs will skip the rest of their backoff. They keep their attempt counts, so fix the cause of the failures first.';

/**
 * Ends the backoff of the retrying jobs that match a filter.
 *
 * @param {{ filter: Record<string, unknown>, scope: string }} props `scope` follows "jobs", as in " in mail"
 */
export const RetryNow = ({ filter, scope, ...button }) => html`
  <${BulkButton} name="Retry now" action="retry" filter=${{ ...filter, state: undefined, retrying: true }}
    title=${(jobs) => `Retry ${plural(jobs, 'job')}${scope} now?`} ...${button}
    text=${effectOfRetryNow} />`;
