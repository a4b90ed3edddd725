// The table of job types.
import { html } from '../lib/preact.js';
import { to } from '../address.js';
import { count, duration, percent } from '../format.js';
import { breakable } from '../parts.js';

const time = (ms) => (ms === undefined ? '–' : duration(ms));
const times = (median, p95) => html`<span>${time(median)} <small>${time(p95)}</small></span>`;
const failureRates = ({ succeeded, failed }) => failed.map((attempts, step) => attempts / (attempts + succeeded[step]));

/** The columns by the name of their sort order. A sparkline's `minTop` keeps insignificant changes flat. */
const columns = Object.entries({
  succeeded: { title: 'Succeeded', cell: (total) => count(total.succeeded) },
  failed: { title: 'Failed', cell: (total) => count(total.failed) },
  dead: { title: 'Dead', cell: (total) => count(total.dead) },
  failureRate: {
    title: 'Failure rate',
    cell: (total) => (total.failureRate === undefined ? '–' : percent(total.failureRate)),
    sparkline: (steps) => html`<${Sparkline} values=${failureRates(steps)} minTop=${0.5} colour="red" />`,
  },
  runP95Ms: {
    title: 'Run: median, p95',
    cell: (total) => times(total.runP50Ms, total.runP95Ms),
    sparkline: (steps) => html`<${Sparkline} values=${steps.runP50Ms} minTop=${4 * typical(steps.runP50Ms)} colour="violet" />`,
  },
  waitP95Ms: { title: 'Wait: median, p95', cell: (total) => times(total.waitP50Ms, total.waitP95Ms) },
  runMs: { title: 'Total run time', cell: (total) => duration(total.runMs) },
}).map(([order, column]) => ({ order, sparkline: null, ...column }));

/** Returns the lower quartile of durations, which is still the normal value if most of the period was slow. */
function typical(values) {
  const known = values.filter(Number.isFinite).sort((one, other) => one - other);
  return Math.max(10, known[known.length >> 2] ?? 0);
}

/** An interval without a value is blank, and a zero is a thin grey line. */
function Sparkline({ values, minTop, colour }) {
  const top = Math.max(minTop, ...values.filter(Number.isFinite));
  const bars = (isShown) =>
    values.map((value, x) => (isShown(value) ? `M${x} 20h1v${-Math.max(1, (20 * value) / top)}h-1z` : '')).join('');
  return html`<svg class="sparkline" viewBox="0 0 ${values.length} 20" preserveAspectRatio="none" aria-hidden="true">
    <path class="zero" d=${bars((value) => value === 0)} /><path class=${colour} d=${bars((value) => value > 0)} /></svg>`;
}

const Cells = ({ total, steps }) =>
  columns.map(
    ({ order, title, cell, sparkline }) => html`
      <td key=${order} class="number ${total[order] ? '' : 'none'}" data-label=${title}><span
        class="trend">${steps && sparkline?.(steps)}<span class=${order}>${cell(total)}</span></span></td>`,
  );

/** `link` returns the current address with changed parameters. */
export function TypeTable({ stats: { types, others, period, gaps }, sort, link, hasQueues }) {
  const header = ({ order, title }) => html`
    <th key=${order} class="number" aria-sort=${sort === order ? 'descending' : null}><a
      href=${link({ sort: order })}>${title}</a></th>`;
  const row = ({ queue, type, partial, total, steps }) => html`
    <tr key="${queue} ${type}">
      <td data-label="Type"><span>
        <a href="${to('queues', queue, { period })}&type=${encodeURIComponent(type)}">${breakable(type || 'No type')}</a>
        ${hasQueues && html` <small>${queue}</small>`}${partial && gaps.length === 0 && html` <small>incomplete</small>`}
      </span></td>
      <${Cells} total=${total} steps=${steps} />
    </tr>`;
  return html`
    <div class="scroll"><table class="cards types" aria-label="Job types">
      <thead><tr><th>Job type</th>${columns.map(header)}</tr></thead>
      <tbody>
        ${types.map(row)}
        ${others && html`<tr><td data-label="Type">Other types</td><${Cells} total=${others} /></tr>`}
      </tbody>
    </table></div>`;
}
