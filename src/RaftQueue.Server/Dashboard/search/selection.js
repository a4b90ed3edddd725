// Selects jobs in a list, and retries, cancels or deletes them. The result accounts for every selected job.
import { html, useState } from '../lib/preact.js';
import { ApiError, change } from '../api.js';
import { count, plural } from '../format.js';
import { bulkActions } from '../bulk.js';
import { canRetry, changeJobs, maxIds } from '../job-lists.js';
import { skippedOf } from '../operation.js';
import { Action } from '../parts.js';

const skipped = 'skipped (state changed, or gone)';

async function cancel(id) {
  const { state } = await change('DELETE', `jobs/${id}`);
  return state === 'cancelled' ? 'cancelled' : 'signaled to stop';
}

/** Returns an outcome for each of one queue's jobs. The filter names the queue, because a token may be limited to some. */
async function changeInBulk(action, jobs) {
  const state = [...new Set(jobs.map((job) => job.state))]; // the rows of a search may be outdated
  const ids = jobs.map((job) => job.id).toSorted(); // oldest first
  const outcomes = [];
  while (ids.length > 0) {
    const result = await changeJobs({ action }, { queue: jobs[0].queue, id: ids.splice(0, maxIds), state });
    outcomes.push(...Array(result.changed).fill(bulkActions[action].done));
    for (const [reason, number] of skippedOf(result)) outcomes.push(...Array(number).fill(`skipped (${reason})`));
  }
  return jobs.map((_, index) => outcomes[index] ?? skipped);
}

/**
 * `run` handles the jobs that have the same `batchBy` field, and returns an outcome for each. A bulk retry begins with the oldest
 * job, which keeps a group's order, and skips the outdated versions of a job.
 */
const actions = [
  {
    ...bulkActions.retry,
    batchBy: 'queue',
    appliesTo: canRetry,
    run: (jobs) => changeInBulk('retry', jobs),
    others: 'not dead or cancelled',
  },
  {
    ...bulkActions.cancel,
    batchBy: 'id',
    appliesTo: (job) => !job.finishedAt || job.holdsGroup,
    run: async ([{ id }]) => [await cancel(id)],
    effectOnHolders: 'The groups that dead jobs hold will continue without them.',
    others: 'already finished',
  },
  {
    ...bulkActions.delete,
    batchBy: 'queue',
    appliesTo: (job) => Boolean(job.finishedAt),
    run: (jobs) => changeInBulk('delete', jobs),
    others: 'not finished',
  },
];

const whyExcluded = (action, job) => (job.movedTo ? 'moved to another queue' : action.others);

/** Applies an action until a request fails. Returns the outcome of each job, and that failure. */
async function apply({ run, batchBy }, jobs) {
  const outcomes = [];
  let failure = null;
  for (const batch of Map.groupBy(jobs, (job) => job[batchBy]).values()) {
    try {
      outcomes.push(...(failure ? batch.map(() => 'not attempted') : await run(batch)));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status !== 404 && error.status !== 409) failure = error;
      outcomes.push(...batch.map(() => (!failure ? skipped : error.isOutcomeUnknown ? 'with an unknown outcome' : 'unchanged')));
    }
  }
  return { outcomes, failure };
}

export function useSelection() {
  const [ids, setIds] = useState(new Set());
  const [result, setResult] = useState(null);
  const toggle = (id) => setIds((before) => new Set(before.has(id) ? [...before].filter((one) => one !== id) : [...before, id]));
  return { ids, setIds, toggle, result, setResult };
}

export const SelectJob = ({ job, selection: { ids, toggle } }) => html`
  <label class="select"><input type="checkbox" checked=${ids.has(job.id)} onChange=${() => toggle(job.id)}
    aria-label="Select job ${job.id}" /></label>`;

/** The controls above a list. `jobs` are its rows. */
export function SelectionBar({ jobs, selection: { ids, setIds, result, setResult }, refresh }) {
  const selected = jobs.filter((job) => ids.has(job.id));
  const press = (action, affected) => async () => {
    const { outcomes, failure } = await apply(action, affected);
    outcomes.push(...selected.filter((job) => !affected.includes(job)).map((job) => `skipped (${whyExcluded(action, job)})`));
    const counts = [...Map.groupBy(outcomes, String)].map(([outcome, all]) => `${plural(all.length, 'job')} ${outcome}.`);
    const kind = failure ? 'bad' : outcomes.some((outcome) => outcome.startsWith('skipped')) ? '' : 'good';
    setResult({ text: [...counts, failure?.message ?? ''].join(' ').trim(), kind });
    await refresh();
    setIds(new Set());
  };
  const button = (action) => {
    const affected = selected.filter(action.appliesTo);
    const others = selected.filter((job) => !affected.includes(job));
    const reasons = [...new Set(others.map((job) => whyExcluded(action, job)))].join(', or ');
    const effect = [action.text, affected.some((job) => job.holdsGroup) && action.effectOnHolders].filter(Boolean).join(' ');
    const question = {
      title: `${action.verb} ${plural(affected.length, 'selected job')}?`,
      text: `${effect}${reasons ? ` ${plural(others.length, 'other selected job')} will be skipped (${reasons}).` : ''}`,
      yes: `${action.verb} jobs`,
    };
    return (
      affected.length > 0 &&
      html`<${Action} key=${action.verb} kind=${action.kind} press=${press(action, affected)}
      question=${question} label="${action.verb} selected">${action.verb}<//>`
    );
  };
  return html`
    ${
      result &&
      html`<div class="notice operation ${result.kind}" role="status"><span>${result.text}</span>
      <button type="button" onClick=${() => setResult(null)}>Close</button></div>`
    }
    ${
      jobs.length > 0 &&
      html`
      <div class="selection ${ids.size > 0 ? 'active' : ''}">
        <label class="check"><input type="checkbox" checked=${selected.length === jobs.length}
          indeterminate=${selected.length > 0 && selected.length < jobs.length}
          onChange=${() => setIds(new Set(ids.size > 0 ? [] : jobs.map((job) => job.id)))} />
          ${ids.size > 0 ? `${count(selected.length)} selected` : 'Select this page'}</label>
        <div class="buttons">${actions.map(button)}</div>
      </div>`
    }`;
}
