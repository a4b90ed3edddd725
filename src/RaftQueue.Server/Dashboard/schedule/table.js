// The table of schedules, with the actions on each.
import { html, useEffect, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { change, useLive } from '../api.js';
import { timeOfDay } from '../format.js';
import { Action, JobLink, State, Time, breakable } from '../parts.js';
import { isAccessible, may, mayEdit } from '../session.js';
import { callLines, isManual, titleOf } from '../views/hangfire.js';
import { WhyWaiting } from '../waiting.js';
import { canBackfill } from './backfill.js';
import { pathOf } from './requests.js';
import { frequency } from './upcoming.js';
import { restrictsBothDays } from './values.js';
import { isSupportedZone, zoneOf } from './zones.js';

/**
 * @typedef {import('./requests.js').Schedule} Schedule
 * @typedef {object} Handlers
 * @property {(schedule: Schedule) => void} edit
 * @property {(schedule: Schedule) => void} backfill
 * @property {() => Promise<unknown>} refresh
 */

const dayMatches = { either: 'either day field', both: 'both day fields' };

/** @param {{ schedules: Schedule[] } & Handlers} props */
export const ScheduleTable = ({ schedules, ...handlers }) => html`
  <div class="scroll" tabindex="0" role="region" aria-label="All schedules">
    <table class="cards schedules">
      <thead><tr><th>Schedule</th><th>Runs</th><th>Queue</th><th>Next run</th><th>Last job</th><td></td></tr></thead>
      <tbody>${schedules.map((schedule) => html`<${Row} key=${schedule.name} schedule=${schedule} ...${handlers} />`)}</tbody>
    </table>
  </div>`;

/** @param {{ schedule: Schedule } & Handlers} props */
function Row({ schedule, ...handlers }) {
  const { name, queue, job, paused, ended, lastJob, lastError } = schedule;
  const [manualRun, setManualRun] = useState(null);
  return html`
    <tr>
      <td data-label="Schedule"><span><strong title=${name}>${titleOf(schedule)}</strong>
        ${' '}${paused && html`<${State} of="paused" />`} ${ended && html`<${State} of="ended" />`}
        ${callLines(job, JSON.stringify(job.payload))}
        <small><a href=${to('jobs', '', { schedule: name })} aria-label="Jobs of ${name}">Jobs</a></small></span></td>
      <td data-label="Runs"><span><${Runs} schedule=${schedule} /></span></td>
      <td data-label="Queue"><a href=${to('queues', queue)}>${queue}</a></td>
      <td data-label="Next run"><span><${NextRun} schedule=${schedule} /></span></td>
      <td data-label="Last job"><span>
        ${lastJob ? html`<${LastJob} key=${lastJob} id=${lastJob} />` : 'None yet'}
        ${lastError && html`<${LastError} ...${lastError} />`}
        ${manualRun?.duplicate && html`<${Duplicate} job=${manualRun} />`}</span></td>
      <td class="actions">${
        may('operate') && isAccessible(name) && html`<${Actions} schedule=${schedule} ran=${setManualRun} ...${handlers} />`
      }</td>
    </tr>`;
}

/** @param {{ schedule: Schedule }} props */
function Runs({ schedule }) {
  const { cron, timeZone, dayMatch, startAt, endAt } = schedule;
  if (isManual(schedule)) return 'only when triggered';
  const zone = zoneOf(schedule);
  const bound = (word, at) =>
    at &&
    html`<small>${word} <time datetime=${at} title=${at}>${new Date(at).toLocaleString(undefined, {
      dateStyle: 'medium',
      timeStyle: 'short',
      timeZone: zone,
    })}</time>${timeZone && timeZone !== zone && ` ${zone}`}</small>`;
  return html`
    ${cron ? html`<code>${cron}</code>` : frequency(schedule)}
    ${timeZone && html`<small>${breakable(timeZone)}${cron && restrictsBothDays(cron) && `, ${dayMatches[dayMatch]}`}</small>`}
    ${bound('from', startAt)}${bound('until', endAt)}`;
}

/** @param {{ schedule: Schedule }} props */
function NextRun({ schedule }) {
  const { paused, ended, timeZone, nextRuns } = schedule;
  if (paused && !ended) return 'None while paused';
  if (isManual(schedule)) return 'None';
  const [next] = nextRuns;
  if (!next) return 'No more runs';
  const day = new Date(next).toLocaleString(undefined, {
    weekday: 'short',
    day: 'numeric',
    month: 'short',
    hour: 'numeric',
    minute: 'numeric',
  });
  const differs = timeZone && isSupportedZone(timeZone) && timeOfDay(next, timeZone) !== timeOfDay(next);
  return html`<${Time} at=${next} /><small>${day}</small>
    ${differs && html`<small>${timeOfDay(next, timeZone)} in ${timeZone.split('/').at(-1).replaceAll('_', ' ')}</small>`}`;
}

/**
 * Shows the state of a schedule's most recent job. Polling slows down after the job has finished.
 *
 * @param {{ id: string }} props
 */
function LastJob({ id }) {
  const [isFinished, setFinished] = useState(false);
  const { data: job, error } = useLive(`jobs/${id}`, isFinished ? 60_000 : 2000);
  const isGone = error?.status === 404;
  useEffect(() => setFinished(isGone || Boolean(job?.finishedAt)), [job, isGone]);
  if (isGone) return 'Finished (no longer retained)';
  if (!job) return html`<a href=${to('jobs', id)}>Last job</a>`;
  return html`<a href=${to('jobs', id)}><${State} of=${job.state} /></a> ${
    job.state === 'ready' && html`<${WhyWaiting} queue=${job.queue} isShort />`
  }
    <small><${Time} at=${job.finishedAt ?? job.startedAt ?? job.createdAt} /></small>`;
}

/** @param {{ code: string, at: string, detail: string }} props */
function LastError({ code, at, detail }) {
  if (code === 'unique_conflict') return html`<small>Skipped a duplicate <${Time} at=${at} /></small>`;
  if (code === 'cannot_advance') return html`<div class="alarm">Cannot advance: ${detail}</div>`;
  return html`<div class="alarm">Rejected <${Time} at=${at} />: ${detail}</div>`;
}

/** @param {{ job: Record<string, any> }} props the existing job that "Run now" returned */
const Duplicate = ({ job }) => html`
  <p class="notice duplicate" role="status">${job.replaced ? 'Run now replaced' : 'Run now added no job, because it duplicates'}
    ${' '}<${JobLink} job=${job} />.</p>`;

/** @param {{ schedule: Schedule, ran: (job: object | null) => void } & Handlers} props */
function Actions({ schedule, ran, edit, backfill, refresh }) {
  const { name, paused, payloadHidden } = schedule;
  const act = async (method, action = '') => {
    const result = await change(method, pathOf(name) + action);
    await refresh();
    return result;
  };
  const run = async () => {
    ran(null);
    ran(await act('POST', '/run'));
  };
  const toggle = paused ? 'Resume' : 'Pause';
  const opener = (text, open) =>
    html`<button type="button" aria-label="${text} ${name}" onClick=${() => open(schedule)}>${text}</button>`;
  const question = {
    title: `Delete ${titleOf(schedule)}?`,
    text: 'The schedule will stop enqueuing jobs. Existing jobs are not affected.',
    yes: 'Delete',
  };
  // Saving a schedule replaces its job, so editing one whose payload is hidden would erase the payload.
  return html`
    <div class="buttons">
      <${Action} label="Run now: ${name}" press=${run}>Run now<//>
      ${canBackfill(schedule) && opener('Backfill', backfill)}
      <${Action} label="${toggle} ${name}" press=${() => act('POST', paused ? '/resume' : '/pause')}>${toggle}<//>
      ${!payloadHidden && mayEdit() && opener('Edit', edit)}
      <${Action} label="Delete ${name}" kind="danger" press=${() => act('DELETE')} question=${question}>Delete<//>
    </div>`;
}
