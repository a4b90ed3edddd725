// The queue list view. The details and actions for a single queue are in queue.js.
import { html, useReducer } from '../lib/preact.js';
import { change } from '../api.js';
import { to } from '../address.js';
import { QueueBadges } from '../attention.js';
import { capital, count, duration, rate } from '../format.js';
import { JobType } from '../history/history.js';
import { Action, Empty, Heading, State, countOf, stateName, states } from '../parts.js';
import { useSample } from '../samples.js';
import { isRestricted, may, noAccessibleQueues } from '../session.js';
import { WhyWaiting, whyWaiting } from '../waiting.js';
import { Queue } from './queue.js';

const maxRows = 200;
const title = (state) => capital(stateName(state));
const rare = ['Scheduled', 'Retrying', 'Blocked', 'Succeeded', 'Cancelled']; // hidden on phones to save space

/** The sort key of each column. */
const columns = {
  ...Object.fromEntries(states.map((state) => [title(state), (queue) => countOf(queue, state)])),
  'Longest wait': (queue) => queue.oldestReadyAgeMs,
  'Done/s': (queue) => queue.succeeded ?? 0,
  'Failed/s': (queue) => queue.failed ?? 0,
};

export function Queues({ address }) {
  const sample = useSample();
  const type = address.filter.get('type');
  if (address.name) return html`<${type === null ? Queue : JobType} key="${address.name} ${type}" address=${address} />`;
  const search = address.filter.get('search') ?? '';
  const sort = address.filter.get('sort');
  const found = (sample?.queues ?? []).filter((queue) => queue.name.toLowerCase().includes(search.toLowerCase()));
  if (columns[sort]) found.sort((one, other) => columns[sort](other) - columns[sort](one));
  return html`
    <${Heading} title="Queues">
      <input type="search" aria-label="Search by name" placeholder="Search by name" value=${search}
        onInput=${(event) => location.replace(to('queues', '', { search: event.target.value, sort }))} />
    <//>
    ${
      sample &&
      found.length === 0 &&
      html`<${Empty}>${
        search
          ? `No queues match "${search}".`
          : isRestricted()
            ? noAccessibleQueues()
            : 'No queues yet. Enqueue a job to create one.'
      }<//>`
    }
    ${
      found.length > 0 &&
      html`
      <div class="scroll"><table class="cards queues">
        <thead><tr>
          <th aria-sort=${columns[sort] ? null : 'ascending'}><a href=${to('queues', '', { search })}>Queue</a></th>
          ${Object.keys(columns).map(
            (name) => html`
            <th key=${name} class="number" aria-sort=${sort === name ? 'descending' : null}><a
              href=${to('queues', '', { search, sort: name })}>${name}</a></th>`,
          )}
          <td></td>
        </tr></thead>
        <tbody>${found.slice(0, maxRows).map((queue) => html`<${Row} key=${queue.name} queue=${queue} />`)}</tbody>
      </table></div>`
    }
    ${
      found.length > maxRows &&
      html`<p class="quiet">Showing ${maxRows} of ${count(found.length)} queues. Search by name to see others.</p>`
    }`;
}

function Row({ queue }) {
  const [, redraw] = useReducer((n) => n + 1, 0);
  const { name, paused, counts, oldestReadyAgeMs, succeeded = 0, failed = 0 } = queue;
  const pause = async () => {
    // The next sample can take two seconds.
    Object.assign(queue, await change('POST', `queues/${name}/${paused ? 'resume' : 'pause'}`));
    redraw();
  };
  const cell = (column, value, shown, link) => html`
    <td key=${column} class="number ${!value ? 'none' : column === 'Dead' ? 'bad' : ''} ${rare.includes(column) ? 'rare' : ''}"
      data-label=${column}>${value && link ? html`<a href=${link}>${shown}</a>` : shown}</td>`;
  return html`
    <tr>
      <td
        data-label="Queue"><span><a href=${to('queues', name)}>${name}</a> ${paused && html`<${State} of="paused" />`}
        ${whyWaiting(queue)?.isUnattended && html`<${WhyWaiting} queue=${name} isShort />`}
        <${QueueBadges} queue=${queue} /></span></td>
      ${states.map((state) =>
        cell(title(state), countOf(queue, state), count(countOf(queue, state)), to('jobs', '', { queue: name, state })),
      )}
      ${cell('Longest wait', counts.ready, counts.ready ? duration(oldestReadyAgeMs) : '–')}
      ${cell('Done/s', succeeded, rate(succeeded))}
      ${cell('Failed/s', failed, rate(failed))}
      <td class="actions">${
        may('operate') &&
        html`<${Action} press=${pause}
        label="${paused ? 'Resume' : 'Pause'} ${name}">${paused ? 'Resume' : 'Pause'}<//>`
      }</td>
    </tr>`;
}
