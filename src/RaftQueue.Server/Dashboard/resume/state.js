// Shows the resume state of a job: its finished steps, cursors and waits if a client library wrote it, and otherwise its JSON.
import { html, useMemo } from '../lib/preact.js';
import { change } from '../api.js';
import { stateCounts } from '../flow/parts.js';
import { count } from '../format.js';
import { compact, inside, pretty } from '../json.js';
import { Action } from '../parts.js';
import { may } from '../session.js';

const maxInlineLength = 60;
const sectionNames = ['steps', 'cursors', 'waits', 'failures', 'contains'];

const isObject = (value) => typeof value === 'object' && value !== null && !Array.isArray(value);
const isFailureList = (list) => Array.isArray(list) && ['type', 'message'].every((key) => typeof list.at(-1)?.[key] === 'string');
const isRange = (wait) => Number.isInteger(wait?.first) && Number.isInteger(wait.count);

/**
 * Returns the sections of a job's state, or null if it has none or another shape. Steps and cursors are [name, JSON text],
 * failures are [name, last error], and waits are [name, dependencies]. The dependencies of a wait for no jobs are null.
 *
 * @returns {{ steps: string[][], cursors: string[][], failures: string[][], waits: [string, any[] | null][] } | null}
 */
export function sectionsOf({ resumeState, dependencies = [] }) {
  const state = JSON.parse(resumeState ?? 'null');
  const isSection = ([name, entries]) => sectionNames.includes(name) && isObject(entries);
  if (!isObject(state) || !Object.entries(state).every(isSection) || !Object.values(state.waits ?? {}).every(isRange))
    return null;
  if (!Object.values(state.failures ?? {}).every(isFailureList)) return null;
  const { steps = '{}', cursors = '{}' } = Object.fromEntries(inside(resumeState).map(([name, json]) => [name, compact(json)]));
  return {
    steps: inside(steps),
    cursors: inside(cursors),
    waits: Object.entries(state.waits ?? {}).map(([name, { first, count }]) => [
      name,
      count === 0 ? null : dependencies.slice(first, first + count),
    ]),
    failures: Object.entries(state.failures ?? {}).map(([name, list]) => [name, `${list.at(-1).type}: ${list.at(-1).message}`]),
  };
}

export function ResumeState({ job, path, refresh }) {
  const sections = useMemo(() => sectionsOf(job), [job]);
  if (job.resumeState === undefined) return null;
  const clear = async () => {
    await change('PATCH', path, { resumeState: null });
    await refresh();
  };
  const question = {
    title: 'Clear the resume state?',
    text: 'The next run will start over. It will repeat the finished steps, and enqueue the jobs of its waits again.',
    yes: 'Clear state',
  };
  const values = (entries) => entries.map(([name, json]) => [name, html`<${Value} name=${name} json=${json} />`]);
  return html`
    <section class="card resume" aria-label="Resume state">
      <h2>Resume state ${!sections && html`<small>JSON</small>`}</h2>
      ${
        sections
          ? html`
          <${Section} title="Finished steps" rows=${values(sections.steps)} />
          <${Section} title="Caught failures" rows=${sections.failures} />
          <${Section} title="Cursors" rows=${values(sections.cursors)} />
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

function summaryOf(jobs) {
  if (jobs === null) return 'No jobs';
  if (jobs.length === 0) return 'Its jobs are no longer dependencies of this job.';
  const open = jobs.filter((job) => job.open).length;
  return [open > 0 && `${count(open)} open`, stateCounts(jobs.filter((job) => !job.open))].filter(Boolean).join(', ');
}

const Section = ({ title, rows }) =>
  rows.length > 0 &&
  html`<h3>${title}</h3><dl>${rows.map(([name, value]) => html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

function Value({ name, json }) {
  if (json === 'null') return html`<span class="quiet">no value</span>`;
  if (json.length <= maxInlineLength) return html`<code>${json}</code>`;
  return html`<details><summary class="clip"><code>${json.slice(0, 4 * maxInlineLength)}</code></summary><pre tabindex="0"
    aria-label="Value of ${name}">${pretty(json)}</pre></details>`;
}
