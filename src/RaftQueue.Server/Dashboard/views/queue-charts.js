// A queue's throughput and wait time. The cluster keeps no history per queue, so the charts show the dashboard's own samples.
import { html } from '../lib/preact.js';
import { Chart } from '../chart.js';
import { duration, rate } from '../format.js';
import { historyOf, useSample } from '../samples.js';

export function QueueCharts({ name }) {
  useSample();
  const history = historyOf(name);
  const last = history.at(-1);
  const time = history.map(({ at }) => at / 1000);
  const span = history.length > 1 ? `last ${duration(last.at - history[0].at)}` : 'collecting samples…';
  const rates = [
    ['Enqueued', 'enqueued', 'blue'],
    ['Succeeded', 'succeeded', 'green'],
    ['Failed', 'failed', 'red'],
  ];
  return html`
    <div class="charts">
      <section class="card">
        <h2>Jobs per second <small>${span}</small></h2>
        <${Chart} label="Jobs per second in ${name}, ${span}" time=${time} lines=${rates.map(([title, field, colour]) => ({
          name: title,
          values: history.map((sample) => sample[field]),
          colour: `--${colour}`,
        }))} />
        <p class="legend" aria-live="off">${rates.map(
          ([title, field, colour]) =>
            html`<span key=${field} class="key ${colour}">${title} ${last ? rate(last[field]) : '–'}</span>`,
        )}</p>
      </section>
      <section class="card">
        <h2>Wait time in seconds <small>${span}</small></h2>
        <${Chart} label="Wait time in ${name}, ${span}" time=${time} lines=${[
          { name: 'Oldest ready job', values: history.map((sample) => sample.oldestReadyAgeMs / 1000), colour: '--violet' },
        ]} />
        <p class="legend" aria-live="off"><span
          class="key violet">Oldest ready job ${last?.oldestReadyAgeMs ? duration(last.oldestReadyAgeMs) : '–'}</span></p>
      </section>
    </div>`;
}
