// Selects jobs in a list, and retries, cancels or deletes them. The result accounts for every selected job.
import { html, useState } from '../lib/preact.js';
import { ApiError, change } from '../api.js';
import { count, plural } from '../format.js';
import { isRejected, maxIds, waitForOperation } from '../job-lists.js';
import { Action } from '../parts.js';

const skipped = 'skipped (state changed, unique key in use, or a later version succeeded)';

async function cancel(id) {
  const { state } = await change('DELETE', `jobs/${id}`);
  return state === 'cancelled' ? 'cancelled' : 'signaled to stop';
}

/** Returns how many of one queue's jobs were changed. The filter names the queue, because a token may be limited to some. */
async function changeInBulk(action, jobs) {
  const state = [...new Set(jobs.map((job) => job.state))]; // the rows of a search may be outdated
  const ids = jobs.map((job) => job.id).toSorted(); // oldest first
  let changed = 0;
  while (ids.length > 0) {
    const filter = { queue: jobs[0].queue, id: ids.splice(0, maxIds), state };
    const { operation } = await change('POST', 'jobs/bulk', { action, filter });
    changed += (await waitForOperation(operation)).changed;
  }
  return changed;
}

/** Only a bulk operation can delete jobs. */
async function remove(jobs) {
  const changed = await changeInBulk('delete', jobs);
  return jobs.map((_, index) => (index < changed ? 'deleted' : 'skipped (state changed, or gone)'));
}

/** A bulk operation retries the oldest job first, which keeps a group's order, and skips the outdated versions of a job. */
async function retry(jobs) {
  const changed = await changeInBulk('retry', jobs);
  const rejected = jobs.filter(isRejected).length;
  return jobs.map((_, index) =>
    index < changed ? 'retried' : index < changed + rejected ? 'skipped (completed with an error)' : skipped,
  );
}

/** `run` handles the jobs that have the same `batchBy` field, and returns an outcome for each. */
const actions = [
  {
    name: 'Retry',
    batchBy: 'queue',
    appliesTo: ({ state }) => state === 'dead' || state === 'cancelled',
    run: retry,
    effect: 'The jobs will run again with their attempt counts reset.',
    others: 'not dead or cancelled',
  },
  {
    name: 'Cancel',
    kind: 'danger',
    batchBy: 'id',
    appliesTo: (job) => !job.finishedAt || job.holdsGroup,
    run: async ([{ id }]) => [await cancel(id)],
    effect: 'Waiting jobs will not run. Running jobs are signaled to stop, but may still finish.',
    effectOnHolders: 'The groups that dead jobs hold will continue without them.',
    others: 'already finished',
  },
  {
    name: 'Delete',
    kind: 'danger',
    batchBy: 'queue',
    appliesTo: (job) => Boolean(job.finishedAt),
    run: remove,
    effect: 'This cannot be undone.',
    others: 'not finished',
  },
];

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
    outcomes.push(...selected.slice(affected.length).map(() => `skipped (${action.others})`));
    const counts = [...Map.groupBy(outcomes, String)].map(([outcome, all]) => `${plural(all.length, 'job')} ${outcome}.`);
    const kind = failure ? 'bad' : outcomes.some((outcome) => outcome.startsWith('skipped')) ? '' : 'good';
    setResult({ text: [...counts, failure?.message ?? ''].join(' ').trim(), kind });
    await refresh();
    setIds(new Set());
  };
  const button = (action) => {
    const affected = selected.filter(action.appliesTo);
    const others = selected.length - affected.length;
    const effect = [action.effect, affected.some((job) => job.holdsGroup) && action.effectOnHolders].filter(Boolean).join(' ');
    const question = {
      title: `${action.name} ${plural(affected.length, 'selected job')}?`,
      text: `${effect}${others > 0 ? ` ${plural(others, 'other selected job')} will be skipped (${action.others}).` : ''}`,
      yes: `${action.name} jobs`,
    };
    return (
      affected.length > 0 &&
      html`<${Action} key=${action.name} kind=${action.kind} press=${press(action, affected)}
      question=${question} label="${action.name} selected">${action.name}<//>`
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
