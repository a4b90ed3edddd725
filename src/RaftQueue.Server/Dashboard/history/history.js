// The last hour or day of all queues, one queue or one job type. The period and the order are part of the address.
import { html, useRef } from '../lib/preact.js';
import { useLive } from '../api.js';
import { to } from '../address.js';
import { count, list, timeRange } from '../format.js';
import { Empty, Failure, Heading } from '../parts.js';
import { useSample } from '../samples.js';
import { isAccessible } from '../session.js';
import { HistoryCharts } from './charts.js';
import { TypeTable } from './type-table.js';

const periods = { hour: 'Last hour', day: 'Last 24 hours' };
const maxTypes = 500;

/** `address.name` is the queue, or empty for all queues. With `isOptional`, an empty history is not shown. */
export function History({ address: { view, name: queue, filter }, isOptional }) {
  const query = (change) => new URLSearchParams({ ...Object.fromEntries(filter), ...change });
  const link = (change) => `${to(view, queue)}?${query(change)}`;
  const { data, error } = useLive(`stats?${query(queue ? { queue } : {})}`, 5000);
  const last = useRef(null); // stays on the screen while another order loads, so that the page keeps its scroll position
  const stats = (last.current = data ?? last.current);
  if (!stats) return html`<${Failure} error=${error} />`;
  if (isOptional && stats.typeCount === 0 && !filter.has('period')) return null;
  const button = ([period, title]) =>
    html`<a key=${period} class="button" href=${link({ period })} aria-current=${period === stats.period}>${title}</a>`;
  const table =
    stats.types.length > 0 || stats.others
      ? html`<${TypeTable} stats=${stats} sort=${filter.get('sort') ?? 'runMs'} link=${link} hasQueues=${!queue} />`
      : html`<${Empty}>No attempts were recorded in the ${periods[stats.period].toLowerCase()}.<//>`;
  const lastFailed = filter.has('type') && stats.types[0]?.lastFailedJob;
  const listed = Math.min(stats.typeCount, maxTypes);
  return html`
    <div class="heading history">
      <h2>${queue ? 'History' : 'Job types'}</h2>
      <nav class="buttons" aria-label="Period">${Object.entries(periods).map(button)}</nav>
    </div>
    <${Failure} error=${error} />
    ${stats.gaps.length > 0 && html`<${Gaps} gaps=${stats.gaps} />`}
    ${!filter.has('type') && table}
    ${stats.types.length < listed && html`<p><a href=${link({ limit: maxTypes })}>Show ${count(listed)} types</a></p>`}
    ${lastFailed && html`<p><a href=${to('jobs', lastFailed)}>Open the job that failed last</a>, if it is still retained.</p>`}
    ${queue && html`<${HistoryCharts} stats=${stats} />`}`;
}

const Gaps = ({ gaps }) => html`
  <p class="notice">This node's history is incomplete for ${list(gaps.map(({ from, to: end }) => timeRange(from, end)))}.
    ${' '}If the node crashed or was away, <a href=${to('cluster')}>another node</a> has the missing part.
    ${' '}Otherwise, there were more queues or types than it can keep.</p>`;

export function JobType({ address }) {
  const [queue, type] = [address.name, address.filter.get('type')];
  const deadLetters = useSample()?.queues.find((each) => each.name === queue)?.settings.deadLetterQueue;
  const jobs = (title, filter) =>
    html`<a class="button" href=${to('jobs', '', { queue, type, ...filter })}>${title}${!type && ' of any type'}</a>`;
  return html`
    <${Heading} title=${type || 'Jobs without a type'}>
      ${jobs('Dead jobs', { state: 'dead' })}
      ${deadLetters && isAccessible(deadLetters) && jobs('Dead letters', { queue: deadLetters })}
      ${jobs('Retrying jobs', { state: 'retrying' })}
      ${jobs('All jobs', {})}
      <a class="button" href=${to('queues', queue)}>Queue ${queue}</a>
    <//>
    <${History} address=${address} />`;
}
