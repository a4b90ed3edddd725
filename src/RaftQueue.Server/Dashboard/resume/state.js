// Shows the resume state of a job: its steps, cursors, sleeps and waits if a client library wrote it, and otherwise its JSON.
import { html, useMemo } from '../lib/preact.js';
import { change } from '../api.js';
import { stateCounts } from '../flow/parts.js';
import { count, dateTime, plural } from '../format.js';
import { compact, inside, pretty } from '../json.js';
import { Action, Dialog } from '../parts.js';
import { may, mayEdit } from '../session.js';
import { plannerOf, RetryFromStep } from './step-retry.js';

const maxInlineLength = 60;

const isObject = (value) => typeof value === 'object' && value !== null && !Array.isArray(value);

/** The sections that the client libraries write, each with a check for the entries that are interpreted here. */
const entryChecks = {
  steps: () => true,
  cursors: () => true,
  contains: () => true,
  after: Number.isInteger,
  order: Number.isInteger,
  holds: Array.isArray,
  attempts: Number.isInteger,
  sleeps: (end) => typeof end === 'number' && !Number.isNaN(new Date(end).getTime()),
  waits: (wait) => Number.isInteger(wait?.first) && Number.isInteger(wait.count),
  receives: (receive) => typeof receive?.message === 'string',
  failures: (failure) => typeof failure?.type === 'string' && typeof failure.message === 'string',
};
const isSection = ([name, entries]) =>
  Object.hasOwn(entryChecks, name) && isObject(entries) && Object.values(entries).every(entryChecks[name]);

/**
 * Returns the sections of a job's state, or null if it has none or another shape. Each is a list of [name, value]. The value is
 * JSON text for steps, cursors and failures, a count for attempts, and the end in Unix milliseconds for sleeps. For a wait, it is
 * the dependencies, or null if the wait is for no jobs.
 *
 * @returns {Record<'steps' | 'cursors' | 'failures' | 'attempts' | 'sleeps' | 'receives' | 'waits', any[]> | null}
 */
export function sectionsOf({ resumeState, dependencies = [] }) {
  const state = JSON.parse(resumeState ?? 'null');
  if (!isObject(state) || !Object.entries(state).every(isSection)) return null;
  const texts = Object.fromEntries(inside(resumeState));
  const entriesAsText = (section) => inside(compact(texts[section] ?? '{}'));
  return {
    steps: entriesAsText('steps'),
    cursors: entriesAsText('cursors'),
    failures: entriesAsText('failures'),
    attempts: Object.entries(state.attempts ?? {}),
    sleeps: Object.entries(state.sleeps ?? {}),
    receives: Object.entries(state.receives ?? {}),
    waits: Object.entries(state.waits ?? {}).map(([name, { first, count }]) => [
      name,
      count === 0 ? null : dependencies.slice(first, first + count),
    ]),
  };
}

export function ResumeState({ job, path, refresh }) {
  const sections = useMemo(() => sectionsOf(job), [job]);
  const mayRetry = sections !== null && job.state === 'dead' && !job.movedTo && mayEdit();
  const plans = useMemo(
    () => mayRetry && sections.failures.map(([name]) => name).map(plannerOf(job.resumeState)),
    [mayRetry, job.resumeState],
  );
  if (job.resumeState === undefined) return null;
  const clear = async () => {
    await change('PATCH', path, { resumeState: null });
    await refresh();
  };
  const question = {
    title: 'Clear the resume state?',
    text: 'The next run will start over. It will repeat the finished steps and sleeps, and enqueue the jobs of its waits again.',
    yes: 'Clear state',
  };
  const failureRow = ([name, json], index) => [
    name,
    html`${failureOf(name, json)}
      ${plans && html`<${RetryFromStep} name=${name} plan=${plans[index]} job=${job} path=${path} refresh=${refresh} />`}`,
  ];
  const values = (entries) => entries.map(([name, json]) => [name, html`<${Value} name=${name} json=${json} />`]);
  return html`
    <section class="card resume" aria-label="Resume state">
      <h2>Resume state ${!sections && html`<small>JSON</small>`}</h2>
      ${
        sections
          ? html`
          <${Section} title="Finished steps" rows=${values(sections.steps)} />
          <${Section} title="Failed steps" rows=${sections.failures.map(failureRow)} />
          <${Section} title="Steps to retry"
            rows=${sections.attempts.map(([name, failures]) => [name, plural(failures, 'failed attempt')])} />
          <${Section} title="Cursors" rows=${values(sections.cursors)} />
          <${Section} title="Sleeps" rows=${sections.sleeps.map(([name, end]) => [name, `until ${dateTime(end)}`])} />
          <${Section} title="Receives" rows=${sections.receives.map(([name, receive]) => [name, outcomeOf(receive)])} />
          <${Section} title="Waits" rows=${sections.waits.map(([name, jobs]) => [name, summaryOf(jobs)])} />`
          : html`<pre tabindex="0" aria-label="Resume state as JSON">${pretty(job.resumeState)}</pre>`
      }
      ${
        may('operate') &&
        job.state !== 'leased' &&
        !job.movedTo &&
        html`<${Action} kind="danger" press=${clear} question=${question}>Clear resume state<//>`
      }
    </section>`;
}

/** Asks before a new payload clears the resume state. */
export function StartOverDialog({ job, confirm, close }) {
  const steps = sectionsOf(job)?.steps ?? [];
  return html`
    <${Dialog} title="Start the job over?" close=${close}>
      <p>A new payload clears the resume state.${' '}
        ${steps.length > 0 ? 'The job will forget these finished steps:' : 'The job will repeat the work that it has done.'}</p>
      ${
        steps.length > 0 &&
        html`<ul class="step-names" tabindex="0" aria-label="Finished steps">${steps.map(
          ([name]) => html`<li key=${name}><code>${name}</code></li>`,
        )}</ul>`
      }
      <p><strong>Nothing is undone.</strong> If the job has reversed earlier work, such as a payment, enqueue a new
        ${' '}job instead.</p>
      <div class="buttons">
        <button type="button" onClick=${close}>Go back</button>
        <button type="button" class="danger" onClick=${confirm}>Save and start over</button>
      </div>
    <//>`;
}

function failureOf(name, json) {
  const { type, message } = JSON.parse(json);
  const { details } = Object.fromEntries(inside(json));
  return html`${type}: ${message}${details && html`<div><${Value} name=${name} json=${details} /></div>`}`;
}

const outcomeOf = ({ message, index, timedOut }) =>
  index === undefined ? `${message}: ${timedOut ? 'timed out' : 'waiting'}` : `${message} #${index}`;

function summaryOf(jobs) {
  if (jobs === null) return 'No jobs';
  if (jobs.length === 0) return 'Its jobs are no longer dependencies of this job.';
  const open = jobs.filter((job) => job.open).length;
  return [open > 0 && `${count(open)} open`, stateCounts(jobs.filter((job) => !job.open))].filter(Boolean).join(', ');
}

const Section = ({ title, rows }) =>
  rows.length > 0 &&
  html`<h3>${title}</h3><dl>${rows.map(([name, value]) => html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

export function Value({ name, json }) {
  if (json === 'null') return html`<span class="quiet">no value</span>`;
  if (json.length <= maxInlineLength) return html`<code>${json}</code>`;
  return html`<details><summary class="clip"><code>${json.slice(0, 4 * maxInlineLength)}</code></summary><pre tabindex="0"
    aria-label="Value of ${name}">${pretty(json)}</pre></details>`;
}
