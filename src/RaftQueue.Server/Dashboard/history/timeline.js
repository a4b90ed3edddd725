// A job's waits, attempts, backoffs and steps on one time axis.
import { html, useState } from '../lib/preact.js';
import { count, dateTime, duration, plural, withoutTerminalCodes } from '../format.js';
import { endedInReceive, endedInSleep } from '../resume/sleep.js';
import { stepsOf } from './step-lines.js';

const foldedSteps = 20;
const foldedErrors = 10;
const maxSummaryLength = 160;

const runs = { succeeded: 'succeeded after', failed: 'failed after', expired: 'lease expired after', running: 'running for' };
const hasFailed = (attempt) => ['failed', 'expired'].includes(attempt?.outcome);

/** A success that was followed by a retry counts in `runs`, but unlike a rescheduled run, it stays among the attempts. */
function hasUnlistedRuns(job) {
  const successes = job.attempts.filter(({ outcome }) => outcome === 'succeeded').length;
  return job.runs > Math.max(0, successes - (job.state === 'succeeded' ? 1 : 0));
}

/** Says why the attempt count was reset after an attempt. A dead letter inherits the attempts that precede its creation. */
export function restartCause(job, before, next) {
  const isInherited = (attempt) => job.origin && Date.parse(attempt?.startedAt) < Date.parse(job.createdAt);
  if (!isInherited(before)) return 'retried manually';
  return isInherited(next) ? 'started over' : `moved from ${job.origin.queue}`;
}

/** Describes the time before an attempt. A job keeps only its latest due time, so earlier backoffs include their waits. */
function pauseOf(job, before, next, to) {
  const from = Date.parse(before?.endedAt ?? job.createdAt);
  const whole = (kind, text) => [{ kind, text, from, to }];
  if (next?.attempt > (before?.attempt ?? 0) + 1 || (next && !before && hasUnlistedRuns(job)))
    return whole('idle', 'earlier attempts took');
  if (hasFailed(before) && (next ? next.attempt > 0 && next.attempt <= before.attempt : job.attempt === 0)) {
    return whole('idle', `${restartCause(job, before, next)}${next ? ' after' : ', not started for'}`);
  }
  if (!next && (job.state === 'blocked' || job.external)) return whole('idle', 'blocked for');
  const idle = job.dependencies?.length > 0 ? 'blocked or not due for' : 'not due for';
  const delay = hasFailed(before)
    ? { kind: 'backoff', text: 'backoff' }
    : { kind: 'idle', text: endedInSleep(before) ? 'sleep of' : endedInReceive(before) ? 'awaited a message for' : idle };
  const due = Math.max(from, Date.parse(job.runAt));
  if (next && due > to) return hasFailed(before) ? whole('backoff', 'backoff and wait') : whole('idle', 'started after');
  const ready = Math.min(due, to);
  return [
    { ...delay, from, to: ready },
    { kind: 'wait', text: 'waited', from: ready, to },
  ];
}

/** Returns one row of segments per attempt, and one for the time since the last attempt. */
function rowsOf(job, now) {
  const rows = job.attempts.map((attempt, index) => {
    const from = Date.parse(attempt.startedAt);
    const outcome = attempt.error === 'timeout' ? 'timed out after' : (runs[attempt.outcome] ?? `${attempt.outcome} after`);
    const text = attempt.count > 1 ? `released ${attempt.count} times in` : outcome;
    const run = { kind: attempt.outcome, text, from, to: attempt.endedAt ? Date.parse(attempt.endedAt) : Math.max(from, now) };
    const pause = pauseOf(job, job.attempts[index - 1], attempt, from).filter((each) => each.to > each.from);
    return { title: attempt.attempt > 0 ? `Attempt ${attempt.attempt}` : 'Outcome', segments: [...pause, run] };
  });
  if (job.state === 'leased') return rows;
  const end = job.finishedAt ? Date.parse(job.finishedAt) : Math.max(now, Date.parse(job.runAt));
  const last = job.attempts.at(-1);
  const pause =
    job.state === 'scheduled' && job.awaitMessage
      ? [
          { kind: 'wait', text: 'waiting for a message for', from: Date.parse(last?.endedAt ?? job.createdAt), to: now },
          { kind: 'idle', text: 'times out in', from: now, to: end },
        ]
      : pauseOf(job, last, null, end);
  const segments = pause.filter((each) => each.to > each.from);
  return segments.length > 0 ? [...rows, { title: job.finishedAt ? 'Until the end' : 'Next', segments }] : rows;
}

export function Timeline({ job, log }) {
  const now = Date.now();
  const rows = rowsOf(job, now);
  if (rows.length === 0) return null;
  const [start, end] = [rows[0].segments[0].from, rows.at(-1).segments.at(-1).to];
  const xOf = (time) => 99.4 * Math.min(1, Math.max(0, time - start) / Math.max(1, end - start));
  const bar = ({ kind, from, to }) =>
    html`<rect class=${kind} x=${xOf(from)} width=${Math.max(0.6, xOf(to) - xOf(from))} height="1" />`;
  const draw = (segments) =>
    html`<svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">${segments.map(bar)}</svg>`;
  const steps = log ? stepsOf(log, job, now) : [];
  const row = ({ title, segments }) => html`
    <li>
      <span>${title}</span>
      ${draw(segments)}
      <small>${segments.map(({ text, from, to }) => `${text} ${duration(to - from)}`).join(', ')}</small>
    </li>`;
  return html`
    <section class="card timeline" aria-label="Timeline">
      <h2>Timeline <small>${duration(end - start)} from ${dateTime(start)}</small></h2>
      <ol>${rows.map(row)}</ol>
      ${steps.length > 0 && html`<${Steps} steps=${steps} dropped=${log.dropped} draw=${draw} />`}
    </section>`;
}

/** A long list is folded to its latest entries and its latest errors. */
function Steps({ steps, dropped, draw }) {
  const [isExpanded, setExpanded] = useState(false);
  const earlierErrors = steps.slice(0, -foldedSteps).filter(({ error }) => error);
  const folded = [...earlierErrors.slice(-foldedErrors), ...steps.slice(-foldedSteps)];
  const row = (step) => html`
    <li key=${step.key}>
      <span class="name" title=${step.name}>${step.name}</span>
      ${draw([step])}
      <small title="Started ${dateTime(step.from)}">${step.text}</small>
      ${step.error && html`<${StepError} ...${step} />`}
    </li>`;
  return html`
    <h3>Steps</h3>
    ${dropped > 0 && html`<p class="quiet">Some steps may be missing, because the log dropped ${plural(dropped, 'line')}.</p>`}
    ${
      folded.length < steps.length &&
      html`<p class="quiet">${!isExpanded && 'Only the latest steps and errors are shown. '}<button type="button" class="small"
        onClick=${() => setExpanded(!isExpanded)}>${isExpanded ? 'Show fewer' : `Show all ${count(steps.length)}`}</button></p>`
    }
    <ol class="steps" aria-label="Steps">${(isExpanded ? steps : folded).map(row)}</ol>`;
}

function StepError({ name, kind, error }) {
  const text = withoutTerminalCodes(error).trim();
  const [first] = text.split('\n');
  const summary = first.length > maxSummaryLength ? `${first.slice(0, maxSummaryLength)}…` : first;
  if (summary === text) return html`<div class="step-error ${kind}">${text}</div>`;
  return html`<details class="step-error ${kind}"><summary>${summary}</summary><pre tabindex="0"
    aria-label="Error of ${name}">${text}</pre></details>`;
}
