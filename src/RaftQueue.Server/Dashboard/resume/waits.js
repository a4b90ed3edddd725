// Shows what a blocked job is waiting for: an event with its deadline, or the open dependencies of a named wait.
import { html } from '../lib/preact.js';
import { useLive } from '../api.js';
import { JobLinks } from '../flow/parts.js';
import { count, dateTime, plural } from '../format.js';
import { JobLink, Time } from '../parts.js';
import { sectionsOf } from './state.js';

/** Returns the name and the dependencies of the wait that blocks the job, if its resume state has one. */
export const openWaitOf = (job) =>
  job.state === 'blocked' ? sectionsOf(job)?.waits.find(([, jobs]) => jobs?.some((other) => other.open)) : undefined;

export function CurrentWait({ job, flow }) {
  const open = (job.state === 'blocked' && job.dependencies?.filter((other) => other.open)) || [];
  // A dependency does not say whether it is external. If the token may not read it, it is shown like any other job.
  const { data: only } = useLive(open.length === 1 ? `jobs/${open[0].id}` : null, 5000);
  const [name, all] = openWaitOf(job) ?? [];
  const event = [job, only].find((one) => one?.state === 'blocked' && one.reason === 'external');
  if (!event && name === undefined) return null;
  return html`
    <section class="card" aria-label="Current wait">
      <h2>Waiting for ${event ? 'an event' : `${count(open.length)} of ${plural(all.length, 'job')}`} <small>${name}</small></h2>
      ${
        event
          ? html`<p>${
              event === job
                ? 'No worker runs this job. It waits until it is completed or failed.'
                : html`The event is <${JobLink} job=${event} /> in ${event.queue}.`
            } <${Deadline} at=${event.expiresAt} /></p>`
          : html`<${JobLinks} jobs=${open} flow=${flow} />`
      }
    </section>`;
}

const Deadline = ({ at }) => (at ? html`It times out <${Time} at=${at} />, on ${dateTime(at)}.` : 'It has no timeout.');
