// The dialog that enqueues a schedule's past occurrences. It lists them first, and then enqueues exactly those.
import { html, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { changeOnce, useRepeatableChange } from '../api.js';
import { Field, FormError, useAttempt } from '../form-dialog.js';
import { plural } from '../format.js';
import { Dialog, Failure } from '../parts.js';
import { titleOf } from '../views/hangfire.js';
import { ifMatch, pathOf } from './requests.js';
import { instantOf, wallTimeInput, wallTimeOf, zoneOf } from './zones.js';

/** @typedef {import('./requests.js').Schedule} Schedule */

const minuteMs = 60_000;
const changed = 'Nothing was enqueued, because the schedule was changed after these times were listed. List them again.';

/**
 * Cluster version 4, whose schedules have no `etag`, cannot backfill. An interval without a start has no past occurrences.
 *
 * @param {Schedule} schedule
 */
export const canBackfill = ({ etag, everyMs, startAt }) => Boolean(etag && (!everyMs || startAt));

/** @param {{ schedule: Schedule, close: () => void }} props */
export function Backfill({ schedule, close }) {
  const [listed, setListed] = useState(null); // the response to the dry run, and its range
  const [enqueued, setEnqueued] = useState(null);
  const { error, busy, attempt } = useAttempt();
  const change = useRepeatableChange();
  const path = `${pathOf(schedule.name)}/backfill`;
  const zone = zoneOf(schedule);
  const list = (event) => {
    event.preventDefault();
    const typed = event.target.elements;
    return attempt(async () => {
      setListed(null);
      const range = { from: instantOf(typed.from.value, zone), to: instantOf(typed.to.value, zone) };
      setListed({ range, ...(await changeOnce('POST', path, { ...range, dryRun: true })) });
    });
  };
  const enqueue = () =>
    attempt(async () => {
      try {
        setEnqueued((await change('POST', path, listed.range, ifMatch(listed.etag))).jobs);
      } catch (problem) {
        if (problem.code !== 'version_mismatch') throw problem;
        setListed(null);
        throw new FormError(changed, { cause: problem });
      }
    });
  const title = `Backfill ${titleOf(schedule)}`;
  if (enqueued) return html`<${Enqueued} title=${title} name=${schedule.name} jobs=${enqueued} close=${close} />`;
  // The fields are read-only during a request, so that a list never belongs to another range than the one that they show.
  const time = { ...wallTimeInput, required: true, readOnly: busy };
  const lastMinute = wallTimeOf(Date.now() - (Date.now() % minuteMs), zone);
  return html`
    <${Dialog} title=${title} close=${close}>
      <p>Enqueues a job for each occurrence in a past period, even if the schedule is paused.</p>
      <form class="fields" onSubmit=${list} onInput=${() => setListed(null)}>
        <${Field} label="From (${zone})" name="from" hint="Inclusive." ...${time} />
        <${Field} label="To (${zone})" name="to" hint="Exclusive, and not in the future." initial=${lastMinute} ...${time} />
        ${listed && html`<${Occurrences} jobs=${listed.jobs} zone=${zone} />`}
        <${Failure} error=${error} isForm />
        <div class="buttons">
          <button type="button" onClick=${close}>Cancel</button>
          <button class=${listed?.jobs.length ? 'plain' : 'main'} disabled=${busy}>List times</button>
          ${
            listed?.jobs.length > 0 &&
            html`<button type="button" class="main" disabled=${busy}
              onClick=${enqueue}>Enqueue ${plural(listed.jobs.length, 'job')}</button>`
          }
        </div>
      </form>
    <//>`;
}

/** @param {{ jobs: { scheduledFor: string }[], zone: string }} props */
function Occurrences({ jobs, zone }) {
  if (jobs.length === 0) return html`<p class="wide" role="status">The schedule has no occurrence in this period.</p>`;
  // The zone's name distinguishes the two times of an hour that repeats.
  const { format } = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'long', timeZone: zone });
  return html`
    <div class="wide">
      <strong role="status">${plural(jobs.length, 'occurrence')}</strong>
      <ol class="occurrences" tabindex="0" aria-label="Occurrences">${jobs.map(
        ({ scheduledFor: at }) => html`<li key=${at}><time datetime=${at}>${format(new Date(at))}</time></li>`,
      )}</ol>
    </div>
    <p class="notice wide"><strong>Occurrences that have already run are repeated,</strong> with their side effects.</p>`;
}

/** @param {{ title: string, name: string, jobs: unknown[], close: () => void }} props */
const Enqueued = ({ title, name, jobs, close }) => html`
  <${Dialog} title=${title} close=${close}>
    <p role="status">${plural(jobs.length, 'job')} enqueued. <a href=${to('jobs', '', { schedule: name, order: 'newest' })}>View
      ${' '}the schedule's jobs</a></p>
    <div class="buttons"><button type="button" class="main" onClick=${close}>Close</button></div>
  <//>`;
