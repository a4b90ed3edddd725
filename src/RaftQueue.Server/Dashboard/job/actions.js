// The buttons that change one job. Each is offered only in the states in which the cluster accepts it.
import { html, useRef, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { change } from '../api.js';
import { hasDraft } from '../drafts.js';
import { relativesOf } from '../flow/parts.js';
import { Field, FormButton, FormError } from '../form-dialog.js';
import { dateTime } from '../format.js';
import { canRetry, changeJobs, isRejected } from '../job-lists.js';
import { skippedOf } from '../operation.js';
import { Action } from '../parts.js';
import { changeWithMessages, MessageChoice } from '../resume/messages.js';
import { earlyRunQuestion } from '../resume/sleep.js';
import { isAccessible } from '../session.js';
import { Dependents } from './dependents.js';

/**
 * @typedef {object} Props
 * @property {any} job
 * @property {string} path the job's path in the API
 * @property {() => Promise<unknown>} refresh
 * @property {any} flow null until it has been read
 * @property {number} messageCount
 */

const isWaiting = (job) => ['ready', 'scheduled', 'blocked'].includes(job.state);

/**
 * Applies an action that exists only as a bulk operation.
 *
 * @param {{ action: string, to?: string }} request
 */
async function changeOne(request, job) {
  const result = await changeJobs(request, { queue: job.queue, id: [job.id] });
  if (result.changed > 0) return;
  throw new FormError(`The job was not changed: ${skippedOf(result)[0]?.[0] ?? 'it is gone, or its state has changed'}.`);
}

/** @param {Props} props */
export const JobActions = (props) => html`
  <${Run} ...${props} /><${Move} ...${props} /><${Reschedule} ...${props} /><${Stop} ...${props} />`;

/** @param {Props} props */
function Run({ job, path, refresh, messageCount }) {
  const [choice, setChoice] = useState('');
  const retry = async () => {
    setChoice('');
    await changeWithMessages('POST', `${path}/retry`, [], job.state === 'succeeded' && choice);
    await refresh();
  };
  const runNow = async () => {
    await change('PATCH', path, { delayMs: 0 });
    await refresh();
  };
  const again = {
    title: 'Run this job again?',
    text: job.external
      ? 'The job has already succeeded. It will wait for another event.'
      : 'The job has already succeeded. Its side effects will be repeated.',
    details: html`<${MessageChoice} count=${messageCount} choice=${choice} setChoice=${setChoice} />`,
    isIncomplete: messageCount > 0 && !choice,
    dismissed: () => setChoice(''),
    yes: 'Run again',
  };
  const reopen = isRejected(job) && {
    title: 'Reopen this job?',
    text: 'The job was completed with an error. It will wait for another event, which may let the jobs that depend on it run.',
    yes: 'Reopen job',
  };
  const early = earlyRunQuestion(job);
  if (job.state === 'scheduled')
    return html`<${Action} key="now" kind=${early ? 'plain' : 'main'} press=${runNow} question=${early}>Run now<//>`;
  if (job.state === 'succeeded') return html`<${Action} key="again" press=${retry} question=${again}>Run again<//>`;
  return canRetry(job) && html`<${Action} key="retry" kind="main" press=${retry} question=${reopen}>Retry<//>`;
}

/**
 * A copy has another ID, so the cluster moves no job to which other jobs, messages or an event refer.
 *
 * @param {Props} props
 */
function Move({ job, flow, messageCount, refresh }) {
  const isTied = job.external || job.predecessor || job.dependencies?.length > 0 || job.awaitMessage || messageCount > 0;
  const isOffered = (isWaiting(job) || job.state === 'dead') && !isTied && relativesOf(job, flow).dependents.length === 0;
  const move = async (queue) => {
    if (queue === job.queue) throw new FormError('The job is already in this queue.');
    await changeOne({ action: 'move', to: queue }, job);
    await refresh();
  };
  const origin = job.origin?.queue;
  const text = 'The job will continue there under a new ID, with its attempt count reset.';
  const question = { title: `Return this job to ${origin}?`, text, yes: 'Return job' };
  return html`
    ${
      isOffered &&
      origin &&
      isAccessible(origin) &&
      html`<${Action} kind=${job.state === 'dead' ? 'plain' : 'main'} press=${() => move(origin)}
        question=${question}>Return to ${origin}<//>`
    }
    <${FormButton} name="Move" isOffered=${isOffered} title="Move this job?" text=${text} yes="Move job"
      submit=${({ queue }) => move(queue.trim())}>
      <${Field} label="To queue" name="queue" required />
    <//>`;
}

/** @param {Props} props */
function Reschedule({ job, path, refresh }) {
  const save = async ({ priority, runAt }) => {
    const changes = { ...(priority && { priority: Number(priority) }), ...(runAt && { runAt: new Date(runAt).toISOString() }) };
    if (Object.keys(changes).length === 0) throw new FormError('Enter a new value.');
    await change('PATCH', path, changes);
    await refresh();
  };
  const hasDueTime = useRef(false);
  if (!hasDraft()) hasDueTime.current = isWaiting(job); // a field must not disappear with its input
  return html`
    <${FormButton} name=${isWaiting(job) ? 'Reschedule' : 'Set priority'} title="Change when this job runs" yes="Apply"
      isOffered=${job.state !== 'leased' && !job.movedTo && !job.external} submit=${save}
      text="An empty field stays as it is.">
      <${Field} label="Priority" name="priority" type="number" min="0" max="9"
        hint="From 0 to 9, and now ${job.priority}. Higher priorities run first." />
      ${
        hasDueTime.current &&
        html`<${Field} label="Due time" name="runAt" type="datetime-local" step="any"
          hint="In your time zone, and now ${dateTime(job.runAt)}." />`
      }
    <//>`;
}

function effectOfCancel(job) {
  if (job.state === 'leased') return 'The worker will be signaled to stop, but may still finish the job.';
  if (job.holdsGroup) return 'The later jobs of its group will run without it.';
  return `The job will not ${job.external ? 'accept its event' : 'run'} unless you retry it.`;
}

/** @param {Props} props */
function Stop({ job, path, flow, refresh }) {
  // The dependents of a job that has succeeded no longer need it.
  const dependents = job.state === 'succeeded' ? [] : relativesOf(job, flow).dependents;
  const warning = (action) => html`<${Dependents} action=${action} jobs=${dependents} flow=${flow} />`;
  const cancel = (query) => async () => {
    await change('DELETE', `${path}${query}`);
    await refresh();
  };
  const remove = async () => {
    await changeOne({ action: 'delete' }, job);
    location.hash = to('jobs', '', { queue: job.queue, state: job.state });
  };
  const questions = {
    cancel: { title: 'Cancel this job?', text: effectOfCancel(job), details: warning('cancel'), yes: 'Cancel job' },
    force: {
      title: 'End this lease now?',
      text: 'The job will be cancelled and its permits, group and unique key freed, although its worker may still be running it.',
      details: warning('cancel'),
      yes: 'End lease',
    },
    remove: {
      title: 'Delete this job?',
      text: `This cannot be undone. ${job.holdsGroup ? effectOfCancel(job) : ''}`,
      details: warning('delete'),
      yes: 'Delete job',
    },
  };
  return html`
    ${
      (job.holdsGroup || (!job.finishedAt && !job.cancelRequested)) &&
      html`<${Action} key="cancel" kind="danger" press=${cancel('')} question=${questions.cancel}>Cancel<//>`
    }
    ${
      job.state === 'leased' &&
      job.cancelRequested &&
      html`<${Action} key="force" kind="danger" press=${cancel('?force=true')} question=${questions.force}>End lease<//>`
    }
    ${job.finishedAt && html`<${Action} key="delete" kind="danger" press=${remove} question=${questions.remove}>Delete<//>`}`;
}
