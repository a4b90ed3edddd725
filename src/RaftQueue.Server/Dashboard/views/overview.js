// The overview: job counts across the queues that the token may read, and the throughput of the cluster.
import { html, useEffect, useReducer, useRef } from '../lib/preact.js';
import { to } from '../address.js';
import { get, useLive } from '../api.js';
import { count, duration, rate } from '../format.js';
import { History } from '../history/history.js';
import { Empty, Failure, Heading } from '../parts.js';
import { Chart } from '../chart.js';
import { failure, now, onSample } from '../samples.js';
import { isRestricted, may, noAccessibleQueues, session } from '../session.js';
import { UnattendedQueues, WhyWaiting } from '../waiting.js';

export function Overview({ address }) {
  const [, redraw] = useReducer((n) => n + 1, 0);
  useEffect(() => onSample(redraw), []);
  if (!now) {
    return html`<${Heading} title="Overview" />${failure ? html`<${Failure} error=${failure} />` : html`<${Empty}>Loading…<//>`}`;
  }
  if (now.queues.length === 0) {
    return html`<${Heading} title="Overview" />${
      isRestricted()
        ? html`<${Empty}>${noAccessibleQueues()}<//>`
        : may('enqueue') && !session.user
          ? html`<${FirstJob} />`
          : html`<${Empty}>No jobs yet.<//>`
    }<${History} address=${address} isOptional />`;
  }
  return html`
    <${Heading} title="Overview" />
    <${Failure} error=${failure} />
    <${UnattendedQueues} queues=${now.queues} />
    <ul class="figures">
      <${Figure} name="Ready" value=${count(now.counts.ready)} link=${to('jobs', '', { state: 'ready' })}
        hint="waiting for a worker" />
      <${Figure} name="Running" value=${count(now.counts.leased)} link=${to('workers')} hint="leased by a worker" />
      <${Figure} name="Scheduled" value=${count(now.counts.scheduled)} link=${to('jobs', '', { state: 'scheduled' })}
        hint="due later" />
      <${Figure} name="Retrying" value=${count(now.retrying)} link=${to('jobs', '', { state: 'retrying' })}
        hint="included in scheduled" />
      <${Figure} name="Dead" value=${count(now.counts.dead)} link=${to('jobs', '', { state: 'dead' })} hint="failed permanently"
        bad=${now.counts.dead > 0} />
      <${Figure} name="Longest wait" value=${now.counts.ready ? duration(now.oldestReadyAgeMs) : '–'} link=${to('queues')}
        hint="oldest ready job" />
    </ul>
    <${Throughput} />
    <${Busy} />
    <${History} address=${address} />`;
}

/** Fetches the throughput history, which covers the last hour, or less if the node started more recently. */
async function readThroughput(path) {
  const { from, stepMs, ...jobs } = await get(path);
  const perSecond = (counts) => counts.map((count) => (1000 * count) / stepMs);
  return {
    spanMs: stepMs * jobs.enqueued.length,
    time: jobs.enqueued.map((_, step) => (Date.parse(from) + stepMs * (step + 1)) / 1000),
    enqueued: perSecond(jobs.enqueued),
    succeeded: perSecond(jobs.succeeded),
    failed: perSecond(jobs.failed),
  };
}

function Throughput() {
  const { data } = useLive('throughput', 2000, readThroughput);
  const { spanMs, time, ...lines } = data ?? { spanMs: 0, time: [], enqueued: [], succeeded: [], failed: [] };
  const last = (name) => (spanMs ? rate(lines[name].at(-1)) : '–');
  const span = spanMs ? `last ${duration(spanMs)}` : '';
  const title = isRestricted() ? 'Jobs per second in the whole cluster' : 'Jobs per second';
  return html`
    <section class="card">
      <h2>${title} <small>${span}</small></h2>
      ${isRestricted() && html`<p class="quiet">Includes queues that you cannot access.</p>`}
      <${Chart} label=${`${title}, ${span}`} time=${time} lines=${[
        { name: 'Enqueued', values: lines.enqueued, colour: '--blue' },
        { name: 'Succeeded', values: lines.succeeded, colour: '--green' },
        { name: 'Failed', values: lines.failed, colour: '--red' },
      ]} />
      <p class="legend" aria-live="off">
        <span class="key blue">Enqueued ${last('enqueued')}</span>
        <span class="key green">Succeeded ${last('succeeded')}</span>
        <span class="key red">Failed ${last('failed')}</span>
      </p>
    </section>`;
}

const Figure = ({ name, value, link, hint, bad }) => html`
  <li class=${bad ? 'card figure bad' : 'card figure'}><a
    href=${link}><span class="name">${name}</span> <strong>${value}</strong> <small>${hint}</small></a></li>`;

const shown = 8;
const minScale = 10; // in jobs, so that a single job does not fill the bar

const unfinished = ({ counts }) => counts.ready + counts.leased;
const jobsPerSecond = ({ enqueued = 0, succeeded = 0, failed = 0 }) => enqueued + succeeded + failed;
const isBusy = (queue) => unfinished(queue) > 0 || jobsPerSecond(queue) > 0;
const busiestFirst = (one, other) =>
  unfinished(other) - unfinished(one) || jobsPerSecond(other) - jobsPerSecond(one) || other.enqueuedTotal - one.enqueuedTotal;

/**
 * Returns the queues to show, given the names of the current rows. A queue keeps its position, so that rows do not move under the
 * pointer, until it is idle and a busy queue needs the row.
 */
function chooseRows(all, names) {
  const rows = names.flatMap((name) => all.find((queue) => queue.name === name) ?? []);
  for (const queue of all.filter((each) => !rows.includes(each)).sort(busiestFirst)) {
    const position = rows.length < shown ? rows.length : rows.findLastIndex((row) => isBusy(queue) && !isBusy(row));
    if (position < 0) break;
    rows[position] = queue;
  }
  return rows;
}

function Busy() {
  const all = now.queues;
  const names = useRef([]);
  const queues = chooseRows(all, names.current);
  names.current = queues.map((queue) => queue.name);
  const max = Math.max(minScale, ...queues.map(unfinished));
  return html`
    <section class="card">
      <h2>Ready and running</h2>
      <ul class="bars">${queues.map(
        ({ name, counts }) => html`
        <li key=${name}>
          <a href=${to('queues', name)}>${name}</a>
          <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
            <rect class="running" width=${(100 * counts.leased) / max} height="1" />
            <rect class="ready" x=${(100 * counts.leased) / max} width=${(100 * counts.ready) / max} height="1" />
          </svg>
          <span><span class="key blue">${count(counts.ready)} ready</span> <span
            class="key violet">${count(counts.leased)} running</span></span>
          <${WhyWaiting} queue=${name} isShort />
        </li>`,
      )}
      </ul>
      ${all.length > shown && html`<a href=${to('queues')}>All ${count(all.length)} queues</a>`}
    </section>`;
}

const FirstJob = () => html`
  <section class="card">
    <h2>No jobs yet</h2>
    <p>Enqueue a job. The queue is created automatically:</p>
    <pre><code>curl ${location.origin}/v1/queues/hello/jobs -H 'Content-Type: application/json' -d '{"payload":"world"}'</code></pre>
    <p>Then start a worker to process it:</p>
    <pre><code>raftqueue work hello --server ${location.origin} -- echo "Hello, {}"</code></pre>
  </section>`;
