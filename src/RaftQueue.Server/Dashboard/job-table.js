// The table that lists jobs.
import { html, useReducer, useRef, useState } from './lib/preact.js';
import { to } from './address.js';
import { QueueOfJob, useHolders } from './attention.js';
import { attemptOfLimit, duration, errorSummary, plural, shortId } from './format.js';
import { canRetry, isRejected, retry } from './job-lists.js';
import { Action, Empty, JobName, State, Time, breakable, shownState } from './parts.js';
import { SelectJob, SelectionBar, useSelection } from './search/selection.js';
import { may } from './session.js';
import { WhyWaiting } from './waiting.js';

/** The job fields that the table requests from the cluster. */
export const shownFields =
  'type,tags,source,queue,group,awaitMessage,movedTo,state,reason,limit,attempt,maxAttempts,failures,version,' +
  'createdAt,runAt,startedAt,finishedAt,error,payloadPreview,contentType,predecessor,holdsGroup,unreadMessages';

/**
 * Rows are not added, removed or reordered while the pointer is over them, because a second click could otherwise hit a different
 * job, or while jobs are selected. `children` are shown if there are no rows.
 */
export function JobTable({ jobs, refresh, children }) {
  const body = useRef(null);
  const shown = useRef(jobs);
  const [, redraw] = useReducer((n) => n + 1, 0);
  const selection = useSelection();
  const holderOf = useHolders(jobs);
  if (!body.current?.matches(':hover') && selection.ids.size === 0) shown.current = jobs;
  const newest = new Map(jobs.map((job) => [job.id, job]));
  const bar =
    may('operate') &&
    html`<${SelectionBar} jobs=${shown.current.map((job) => newest.get(job.id) ?? job)}
    selection=${selection} refresh=${refresh} />`;
  if (shown.current.length === 0) return html`${bar}<${Empty}>${children}<//>`;
  const isHeld = shown.current.length !== jobs.length || shown.current.some((job) => !newest.has(job.id));
  return html`
    ${bar}
    <div class="scroll"><table class="cards jobs">
      <thead><tr><th>Job</th><th>Queue</th><th>State</th><th>When</th><th>Duration</th>
        <th class="number">Attempts</th><td></td></tr></thead>
      <tbody ref=${body} onMouseLeave=${redraw}>${shown.current.map(
        (job) => html`<${Row} key=${job.id} job=${newest.get(job.id) ?? job} holder=${holderOf(job)}
          refresh=${refresh} selection=${selection} />`,
      )}</tbody>
    </table></div>
    ${
      isHeld &&
      html`<p class="held">The list has changed. ${
        selection.ids.size > 0 ? 'Clear the selection' : 'Move the pointer off the list'
      } to refresh it.</p>`
    }`;
}

/** The label and field of the most relevant timestamp for each state. */
const timestamps = {
  ready: ['due', 'runAt'],
  scheduled: ['runs', 'runAt'],
  waiting: ['times out', 'runAt'],
  blocked: ['enqueued', 'createdAt'],
  leased: ['started', 'startedAt'],
  succeeded: ['finished', 'finishedAt'],
  dead: ['finished', 'finishedAt'],
  cancelled: ['finished', 'finishedAt'],
};

/** The duration of the running attempt, or of the attempt that finished the job. */
function durationOf({ state, reason, startedAt, finishedAt }) {
  if (state === 'leased') return duration(Date.now() - Date.parse(startedAt));
  const hasRun = startedAt && finishedAt && (state === 'succeeded' || ['attempts', 'nacked'].includes(reason));
  return hasRun && duration(Date.parse(finishedAt) - Date.parse(startedAt));
}

function Remark({ job: { state, reason, predecessor, holdsGroup, unreadMessages, awaitMessage, movedTo }, holder }) {
  if (movedTo) return html`<small>moved to <${QueueOfJob} ...${movedTo} /></small>`;
  if (holder) return html`<small>group held by <a href=${to('jobs', holder.id)}>${shortId(holder.id)}</a></small>`;
  if (state === 'scheduled' && awaitMessage) return html`<small title=${awaitMessage.name}>for a message</small>`;
  if (predecessor) return html`<small>runs after <a href=${to('jobs', predecessor)}>${shortId(predecessor)}</a></small>`;
  if (holdsGroup) return html`<small>holds its group</small>`;
  if (unreadMessages) return html`<small>${plural(unreadMessages, 'unread message')}</small>`;
  return state === 'blocked' && reason === 'external' && html`<small>awaits an event</small>`;
}

function Row({ job, holder, refresh, selection }) {
  const [label, field] = timestamps[shownState(job)];
  // The job version that was retried, and the outcome.
  const [retried, setRetried] = useState(/** @type {{ version?: number, text?: string }} */ ({}));
  const press = async () => {
    setRetried({ version: job.version, text: (await retry(job.id)) ? 'Retried' : 'Already retried' });
    await refresh();
  };
  const errorLine = (line) => html`<span class="clip error" title=${job.error}>${breakable(line)}</span>`;
  const offersRetry = may('operate') && canRetry(job) && !isRejected(job);
  return html`
    <tr>
      <td data-label="Job">
        ${may('operate') && html`<${SelectJob} job=${job} selection=${selection} />`}
        <${JobName} job=${job} />
        ${job.source && html`<small>from ${job.source}</small>`}
        ${job.error && errorSummary(job.error).map(errorLine)}
      </td>
      <td data-label="Queue"><a href=${to('queues', job.queue)}>${job.queue}</a></td>
      <td data-label="State"><${State} of=${shownState(job)} /> ${
        job.state === 'ready' && html`<${WhyWaiting} queue=${job.queue} limit=${job.limit} isShort />`
      }<${Remark} job=${job} holder=${holder} /></td>
      <td data-label="When"><span>${label} <${Time} at=${job[field]} /></span></td>
      <td data-label="Duration">${durationOf(job)}</td>
      <td data-label="Attempts" class="number">${attemptOfLimit(job)}</td>
      <td class="actions">${
        retried.version === job.version
          ? html`<span role="status">${retried.text}</span>`
          : offersRetry && html`<${Action} press=${press} label="Retry ${job.type ?? job.id}">Retry<//>`
      }</td>
    </tr>`;
}
