// The charts of a queue or job type over the last hour or day.
import { html, useState } from '../lib/preact.js';
import { Chart } from '../chart.js';
import { count, duration, timeRange } from '../format.js';

const decimalTicks = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat();
const counts = { format: count, ticks: decimalTicks };
const durations = {
  format: duration,
  ticks: [
    ...decimalTicks.filter((ms) => ms <= 20_000),
    ...[1, 2, 5, 10, 20, 60, 120, 360, 720].map((minutes) => minutes * 60_000),
    ...decimalTicks.map((days) => days * 86_400_000),
  ],
};

const line = (name, field, colour) => ({ name, field, colour });
const bars = (name, field, colour) => ({ name, field, colour, isBars: true });
const percentiles = (of) => [line('95th percentile', `${of}P95Ms`, 'amber'), line('Median', `${of}P50Ms`, 'violet')];
const charts = [
  { title: 'Jobs', scale: counts, lines: [bars('Succeeded', 'succeeded', 'green'), line('Enqueued', 'enqueued', 'blue')] },
  { title: 'Failures', scale: counts, lines: [bars('Failed attempts', 'failed', 'red'), bars('Dead jobs', 'dead', 'text')] },
  { title: 'Run time', scale: durations, lines: percentiles('run') },
  { title: 'Wait time', scale: durations, lines: percentiles('wait') },
  { title: 'Backlog', scale: counts, lines: [bars('Most jobs waiting', 'backlog', 'blue')] },
];

/** `stats` is the response of /v1/stats. */
export const HistoryCharts = ({ stats }) =>
  html`<div class="charts">${charts
    .filter(({ lines }) => stats.steps[lines[0].field])
    .map((chart) => html`<${HistoryChart} key="${chart.title} ${stats.period}" ...${chart} stats=${stats} />`)}</div>`;

/** The legend shows the whole period, or the interval under the pointer. */
function HistoryChart({ title, scale, lines, stats: { from, stepMs, steps, total, gaps } }) {
  const [hovered, setHovered] = useState(null);
  const startOf = (step) => Date.parse(from) + step * stepMs;
  const shown = lines.filter(({ field }) => steps[field]);
  const whole = {
    ...total,
    enqueued: steps.enqueued?.reduce((sum, jobs) => sum + jobs, 0),
    backlog: steps.backlog && Math.max(...steps.backlog),
  };
  const key = ({ name, field, colour }) => {
    const value = hovered === null ? whole[field] : steps[field][hovered];
    return html`<span key=${field} class="key ${colour}">${name} ${value == null ? '–' : scale.format(value)}</span>`;
  };
  const interval = hovered === null ? `per ${duration(stepMs)}` : timeRange(startOf(hovered), startOf(hovered + 1));
  const properties = {
    time: steps.succeeded.map((_, step) => startOf(step + 0.5) / 1000),
    lines: shown.map((each) => ({ ...each, values: steps[each.field], colour: `--${each.colour}` })),
    gaps: gaps.map((gap) => [Date.parse(gap.from) / 1000, Date.parse(gap.to) / 1000]),
  };
  return html`
    <section class="card" aria-label=${title}>
      <h2>${title} <small>${interval}</small></h2>
      <${Chart} label="${title} over time" ...${properties} stepSeconds=${stepMs / 1000} scale=${scale} onHover=${setHovered} />
      <p class="legend" aria-live="off">${shown.map(key)}</p>
    </section>`;
}
