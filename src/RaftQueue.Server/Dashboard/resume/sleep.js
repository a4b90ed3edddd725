// Recognizes and shows a sleeping job. To the cluster, it is a scheduled job that a worker released with a particular reason.
import { html } from '../lib/preact.js';
import { dateTime } from '../format.js';
import { stringPattern } from '../json.js';
import { Time } from '../parts.js';
import { sectionsOf } from './state.js';

/** The second group matches a name that is not valid JSON, for example because the reason was truncated. */
const sleepReason = new RegExp(`^Sleeping: (?:(${stringPattern})|"(.*?)"?)$`, 's');

export const endedInSleep = (attempt) => /^Sleeping: "/.test(attempt?.reason ?? '');
export const endedInReceive = (attempt) => /^Receiving: "/.test(attempt?.reason ?? '');

/** Returns the name of the job's current sleep and its end in Unix milliseconds, or null if the job is not sleeping. */
export function currentSleepOf(job) {
  const match = sleepReason.exec(job.attempts.at(-1)?.reason ?? '');
  const isStateCleared = job.resumeState === undefined && !job.payloadHidden;
  if (!match || job.state !== 'scheduled' || isStateCleared) return null;
  const name = match[2] ?? JSON.parse(match[1]);
  return { name, end: new Map(sectionsOf(job)?.sleeps).get(name) ?? Date.parse(job.runAt) };
}

export function CurrentSleep({ job }) {
  const sleep = currentSleepOf(job);
  if (!sleep) return null;
  const at = new Date(Math.max(sleep.end, Date.parse(job.runAt))).toISOString();
  return html`
    <section class="card" aria-label="Current sleep">
      <h2>Sleeping <small>${sleep.name}</small></h2>
      <p>The job continues <${Time} at=${at} />, on ${dateTime(at)}.</p>
    </section>`;
}

/** Returns the confirmation for running a job before its sleep has ended, or null if none is needed. */
export function earlyRunQuestion(job) {
  if (job.awaitMessage) {
    const text = 'This does not end the wait. The job will wait for its message again, unless its handler has changed.';
    return { title: 'Run this waiting job?', text, yes: 'Run anyway' };
  }
  const sleep = currentSleepOf(job);
  if (!sleep || sleep.end <= Date.now()) return null;
  return {
    title: 'Run this sleeping job?',
    text: `This does not end the sleep. The job will sleep again until ${dateTime(sleep.end)}, unless its handler has changed.`,
    yes: 'Run anyway',
  };
}
