// The schedules view: recurring schedules and their upcoming runs.
import { html, useEffect, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { change, get, useLive } from '../api.js';
import { duration } from '../format.js';
import { Action, Empty, Failure, Heading, State, Time } from '../parts.js';
import { exact, restrictsBothDays, ScheduleForm } from '../schedule-form.js';
import { isAccessible, may, mayEdit } from '../session.js';
import { WhyWaiting } from '../waiting.js';
import { callLines, isManual, titleOf } from './hangfire.js';

const dayMs = 86_400_000;
const read = (path) => get(path, (text) => JSON.parse(text, exact));
const path = (schedule, action = '') => `schedules/${encodeURIComponent(schedule.name)}${action}`;

/** Saving a schedule replaces its job, so editing one whose payload is hidden would erase the payload. */
const isPayloadHidden = (schedule) => schedule.payloadHidden;

export function Schedules() {
  const { data, error, refresh } = useLive('schedules?limit=1000', 3000, read);
  const [edited, setEdited] = useState(undefined); // the schedule being edited, or null for a new one
  const add = mayEdit() && html`<button type="button" class="main" onClick=${() => setEdited(null)}>New schedule</button>`;
  if (!data) {
    return html`<${Heading} title="Schedules" />${error ? html`<${Failure} error=${error} />` : html`<${Empty}>Loading…<//>`}`;
  }
  return html`
    <${Heading} title="Schedules">${add}<//>
    <${Failure} error=${error} />
    ${
      data.schedules.length === 0
        ? html`<${Empty}>No schedules yet. A schedule enqueues a job periodically, such as nightly or every five minutes.<//>`
        : html`<${Upcoming} schedules=${data.schedules} /><${All} schedules=${data.schedules} edit=${setEdited}
        refresh=${refresh} />`
    }
    ${
      may('operate') &&
      data.schedules.some(isPayloadHidden) &&
      html`<p class="quiet">Payloads are hidden from this token, so it cannot edit schedules here.</p>`
    }
    ${
      data.next && html`<p class="quiet">Showing the first 1,000 schedules. Run <code>raftqueue schedules</code> to list all.</p>`
    }
    ${
      edited !== undefined &&
      html`<${ScheduleForm} schedule=${edited}
      taken=${edited ? [] : data.schedules.map((one) => one.name)} saved=${refresh} close=${() => setEdited(undefined)} />`
    }`;
}

/**
 * The runs in the next 24 hours, in chronological order. The API returns only a schedule's next five runs. If they do not cover
 * 24 hours, only the next run is listed, together with the schedule's frequency.
 */
function Upcoming({ schedules }) {
  const active = schedules.filter((schedule) => !schedule.paused && !isManual(schedule));
  const end = Date.now() + dayMs;
  const runs = active
    .flatMap((schedule) => {
      const soon = schedule.nextRuns.filter((run) => new Date(run).getTime() < end);
      const isFrequent = soon.length > 1 && soon.length === schedule.nextRuns.length;
      return (isFrequent ? soon.slice(0, 1) : soon).map((at) => ({ schedule, at, isFrequent }));
    })
    .sort((one, other) => new Date(one.at).getTime() - new Date(other.at).getTime());
  const next = active
    .flatMap((schedule) => schedule.nextRuns.slice(0, 1))
    .sort((one, other) => new Date(one).getTime() - new Date(other).getTime())[0];
  return html`
    <section class="card">
      <h2>Next 24 hours</h2>
      ${
        runs.length === 0 &&
        html`<p>No runs are scheduled. ${
          next
            ? html`The next run is <${Time} at=${next} />.`
            : schedules.every((one) => one.paused) && 'All schedules are paused.'
        }</p>`
      }
      <ol class="runs">${runs.map(
        ({ schedule, at, isFrequent }) => html`
        <li key=${schedule.name + at}>
          <strong>${clock(at)}</strong>
          <span>${titleOf(schedule)} <span
            class="quiet">in queue ${schedule.queue}${isFrequent && `, then ${frequency(schedule)}`}</span></span>
          <span class="quiet"><${Time} at=${at} /></span>
        </li>`,
      )}
      </ol>
    </section>`;
}

const time = (at, timeZone) => new Date(at).toLocaleTimeString(undefined, { timeStyle: 'short', timeZone });
const day = (at) =>
  new Date(at).toLocaleString(undefined, {
    weekday: 'short',
    day: 'numeric',
    month: 'short',
    hour: 'numeric',
    minute: 'numeric',
  });

/** Formats a time within the next 24 hours as "Today 23:00", in the browser's time zone. */
const clock = (at) => `${new Date(at).toDateString() === new Date().toDateString() ? 'Today' : 'Tomorrow'} ${time(at)}`;

const frequency = (schedule) => (schedule.everyMs ? `every ${duration(schedule.everyMs)}` : `on the schedule ${schedule.cron}`);

const All = ({ schedules, edit, refresh }) => html`
  <div class="scroll" tabindex="0" role="region" aria-label="All schedules">
    <table class="cards schedules">
      <thead><tr><th>Schedule</th><th>Runs</th><th>Queue</th><th>Next run</th><th>Last job</th><td></td></tr></thead>
      <tbody>${schedules.map(
        (schedule) => html`<${Row} key=${schedule.name} schedule=${schedule} edit=${edit} refresh=${refresh} />`,
      )}</tbody>
    </table>
  </div>`;

const DAY_MATCH = { either: 'either day field', both: 'both day fields' };

function Row({ schedule, edit, refresh }) {
  const {
    name,
    cron,
    timeZone,
    dayMatch,
    queue,
    paused,
    nextRuns: [next],
    lastJob,
    lastError,
  } = schedule;
  const act = (method, action) => async () => {
    await change(method, path(schedule, action));
    await refresh();
  };
  return html`
    <tr>
      <td data-label="Schedule"><span><strong title=${name}>${titleOf(schedule)}</strong> ${
        paused &&
        html`<span
        class="state paused">paused</span>`
      }${callLines(schedule.job, JSON.stringify(schedule.job.payload))}</span></td>
      <td data-label="Runs"><span>${
        cron
          ? html`<code>${cron}</code><br /><small>${timeZone}${restrictsBothDays(cron) && `, ${DAY_MATCH[dayMatch]}`}</small>`
          : isManual(schedule)
            ? 'only when triggered'
            : frequency(schedule)
      }</span></td>
      <td data-label="Queue"><a href=${to('queues', queue)}>${queue}</a></td>
      <td data-label="Next run"><span>${
        paused
          ? 'None while paused'
          : isManual(schedule)
            ? 'None'
            : next
              ? html`<${Time} at=${next} /><br /><small>${day(next)}${inScheduleZone(next, timeZone)}</small>`
              : 'No more runs'
      }</span></td>
      <td data-label="Last job"><span>
        ${lastJob ? html`<${LastJob} key=${lastJob} id=${lastJob} />` : 'None yet'}
        ${
          lastError?.code === 'unique_conflict'
            ? html`<br /><small>Skipped a duplicate <${Time} at=${lastError.at} /></small>`
            : lastError?.code === 'cannot_advance'
              ? html`<br /><span class="alarm">Cannot advance: ${lastError.detail}</span>`
              : lastError && html`<br /><span class="alarm">Rejected <${Time} at=${lastError.at} />: ${lastError.detail}</span>`
        }</span></td>
      <td class="actions">${
        may('operate') &&
        isAccessible(name) &&
        html`<div class="buttons">
        <${Action} label="Run now: ${name}" press=${act('POST', '/run')}>Run now<//>
        <${Action} label="${paused ? 'Resume' : 'Pause'} ${name}"
          press=${act('POST', paused ? '/resume' : '/pause')}>${paused ? 'Resume' : 'Pause'}<//>
        ${
          !isPayloadHidden(schedule) &&
          mayEdit() &&
          html`<button type="button" aria-label="Edit ${name}" onClick=${() => edit(schedule)}>Edit</button>`
        }
        <${Action} label="Delete ${name}" kind="danger" press=${act('DELETE')}
          question=${{
            title: `Delete ${titleOf(schedule)}?`,
            text: 'The schedule will stop enqueuing jobs. Existing jobs are not affected.',
            yes: 'Delete',
          }}>Delete<//>
      </div>`
      }</td>
    </tr>`;
}

/** Shows the state of a schedule's most recent job. Polling slows down after the job has finished. */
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
    <br /><small><${Time} at=${job.finishedAt ?? job.startedAt ?? job.createdAt} /></small>`;
}

/** Returns whether the browser supports a time zone. Browsers do not support Windows names, and can lack a recent IANA name. */
function isSupportedZone(timeZone) {
  try {
    Intl.DateTimeFormat(undefined, { timeZone });
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/** Shows the time in the schedule's time zone if it differs from the browser's local time. */
const inScheduleZone = (at, timeZone) =>
  timeZone && isSupportedZone(timeZone) && time(at, timeZone) !== time(at)
    ? html`<br />${time(at, timeZone)} in ${timeZone.split('/').at(-1).replaceAll('_', ' ')}`
    : '';
