// The card with the upcoming runs of the listed schedules.
import { html } from '../lib/preact.js';
import { duration, plural, timeOfDay } from '../format.js';
import { Time } from '../parts.js';
import { isManual, titleOf } from '../views/hangfire.js';

/** @typedef {import('./requests.js').Schedule} Schedule */

const dayMs = 86_400_000;
const maxNextRuns = 5;

/** @param {Schedule} schedule */
export function frequency({ cron, everyMs, everyMonths }) {
  if (cron) return `on the schedule ${cron}`;
  if (everyMs) return `every ${duration(everyMs)}`;
  return everyMonths === 1 ? 'monthly' : `every ${plural(everyMonths, 'month')}`;
}

/**
 * Formats a time within the next 24 hours as "Today 23:00", in the browser's time zone.
 *
 * @param {string} at
 */
const clock = (at) => `${new Date(at).toDateString() === new Date().toDateString() ? 'Today' : 'Tomorrow'} ${timeOfDay(at)}`;

/**
 * The runs in the next 24 hours, in chronological order. The API returns only a schedule's next five runs. If they do not cover
 * 24 hours, only the next run is listed, together with the schedule's frequency.
 *
 * @param {{ schedules: Schedule[], isPartial: boolean }} props `isPartial` says that the list has other pages
 */
export function Upcoming({ schedules, isPartial }) {
  const active = schedules.filter((schedule) => !schedule.paused && !isManual(schedule));
  const end = Date.now() + dayMs;
  const runs = active
    .flatMap((schedule) => {
      const soon = schedule.nextRuns.filter((run) => new Date(run).getTime() < end);
      const isFrequent = soon.length === maxNextRuns;
      return (isFrequent ? soon.slice(0, 1) : soon).map((at) => ({ schedule, at, isFrequent }));
    })
    .sort((one, other) => new Date(one.at).getTime() - new Date(other.at).getTime());
  const next = active
    .flatMap((schedule) => schedule.nextRuns.slice(0, 1))
    .sort((one, other) => new Date(one).getTime() - new Date(other).getTime())[0];
  return html`
    <section class="card">
      <h2>Next 24 hours ${isPartial && html`<small>of the schedules on this page</small>`}</h2>
      ${
        runs.length === 0 &&
        html`<p>No runs are scheduled. ${
          next
            ? html`The next run is <${Time} at=${next} />.`
            : schedules.every((one) => one.paused) && 'All schedules are paused.'
        }</p>`
      }
      <ol class="runs" tabindex=${runs.length > 0 ? 0 : null} aria-label="Upcoming runs">${runs.map(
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
