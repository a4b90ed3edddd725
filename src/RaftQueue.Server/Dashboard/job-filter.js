// The filter for the job list. It is stored in the URL, so that it can be shared and the browser's Back button works.
import { html, useState } from './lib/preact.js';
import { to } from './address.js';
import { count, dateTime, list } from './format.js';
import { countOf, stateName, states } from './parts.js';
import { session } from './session.js';

/** The filter fields other than queue and state, which have their own drop-down lists. */
const fields = {
  type: 'Type',
  payloadContains: 'Payload text',
  errorContains: 'Error text',
  tag: 'Tag',
  uniqueKey: 'Unique key',
  group: 'Group',
  parent: 'Parent',
  tree: 'Tree',
  worker: 'Worker',
  holdsLimit: 'Held limit',
  error: 'Failure reason',
  createdAfter: 'Enqueued after',
  createdBefore: 'Enqueued before',
};

/** The filters that are only present or absent, each with the state of all its jobs and the phrase that follows "jobs". */
export const flags = {
  holdsGroup: { title: 'Holds its group', state: 'dead', phrase: ' holding a group' },
  unreadMessages: { title: 'Has unread messages', state: 'succeeded', phrase: ' that left messages unread' },
};

const isId = /^([0-9a-v]{26}|[0-9a-f-]{36})$/; // the second form is an SQS message ID
const isTime = (name) => name.startsWith('created');
const isText = (name) => name.endsWith('Contains');
/** A failure reason is chosen from the list of reasons instead, and a tree is cancelled on the page of its root. */
const isOffered = (name) => name !== 'error' && name !== 'tree' && (name !== 'payloadContains' || session.payloads);
const shown = (name, value) => (isTime(name) ? dateTime(value) : value);

/** Parses the filter in a URL into { field: [value, …] }, including the sort order but not the page cursor. */
export function read(address) {
  const names = ['queue', 'state', 'order', ...Object.keys(fields)].filter((name) => address.has(name));
  names.push(...Object.keys(flags).filter((name) => String(address.getAll(name)) === 'true'));
  return Object.fromEntries(names.map((name) => [name, address.getAll(name)]));
}

/** Returns the parameters of a URL that are neither in its filter nor the page cursor. */
export const unknownNames = (address) =>
  [...new Set(address.keys())].filter((name) => name !== 'cursor' && !Object.hasOwn(read(address), name));

const flagsOf = (filter) => Object.entries(flags).filter(([name]) => filter[name]);

/** Whether a job in this state can match the filter's flags. */
export const fitsFlags = (filter, state) => flagsOf(filter).every(([, flag]) => flag.state === state);

/** Describes the filter as a phrase that follows "jobs", such as " in billing with tag eu". */
export function words(filter) {
  const others = Object.entries(fields).flatMap(([name, title]) =>
    (filter[name] ?? []).map((value) => `${title.toLowerCase()} ${shown(name, value)}`),
  );
  const phrases = flagsOf(filter).map(([, { phrase }]) => phrase);
  return `${filter.queue ? ` in ${filter.queue}` : ''}${phrases.join('')}${others.length > 0 ? ` with ${list(others)}` : ''}`;
}

/** Counts the jobs in the given states, or returns null if the count cannot be derived from the sample. */
export function countJobs(sample, filter, wanted) {
  if (!sample || Object.keys(filter).some((name) => name in fields || name in flags)) return null;
  const queues = sample.queues.filter((queue) => !filter.queue || filter.queue.includes(queue.name));
  return queues.reduce((sum, queue) => sum + wanted.reduce((part, state) => part + countOf(queue, state), 0), 0);
}

export function JobFilter({ filter, sample }) {
  const go = (change) => {
    location.hash = to('jobs', '', { ...filter, ...change });
  };
  const queue = filter.queue?.[0] ?? '';
  const state = filter.state?.join(' or ') ?? '';
  const queues = new Set([...(sample?.queues ?? []).map((one) => one.name), queue].filter(Boolean));
  const numbered = (one) => {
    const jobs = countJobs(sample, { queue: filter.queue }, [one]);
    return jobs === null ? stateName(one) : `${stateName(one)} (${count(jobs)})`;
  };
  return html`
    <div class="filter">
      <label>Queue<select value=${queue} onChange=${(event) => go({ queue: event.target.value })}>
        <option value="">All queues</option>
        ${[...queues].map((name) => html`<option key=${name} value=${name}>${name}</option>`)}
      </select></label>
      <label>State<select value=${state} onChange=${(event) => go({ state: event.target.value })}>
        <option value="">Any state</option>
        ${states.map((one) => html`<option key=${one} value=${one}>${numbered(one)}</option>`)}
        ${filter.state?.length > 1 && html`<option value=${state}>${filter.state.map(stateName).join(' or ')}</option>`}
      </select></label>
      <label>Order<select value=${filter.order?.[0] ?? ''} onChange=${(event) => go({ order: event.target.value })}>
        <option value="">Newest first</option>
        <option value="oldest">Oldest first</option>
      </select></label>
      <${AddField} add=${(name, value) =>
        name === 'id'
          ? location.assign(to('jobs', value))
          : go({ [name]: name === 'tag' ? [...(filter.tag ?? []), value] : value })} />
    </div>
    <ul class="chips" aria-label="Filters">${Object.entries(fields).flatMap(([name, title]) =>
      (filter[name] ?? []).map(
        (value) => html`
      <li key=${`${name} ${value}`}>${title}: <strong>${shown(name, value)}</strong>
        <button type="button" aria-label="Remove ${title} ${shown(name, value)}"
          onClick=${() => go({ [name]: filter[name].filter((one) => one !== value) })}>×</button></li>`,
      ),
    )}
      ${flagsOf(filter).map(
        ([name, { title }]) => html`
      <li key=${name}><strong>${title}</strong>
        <button type="button" aria-label="Remove ${title}" onClick=${() => go({ [name]: null })}>×</button></li>`,
      )}
    </ul>`;
}

function AddField({ add }) {
  const [name, setName] = useState('type');
  const submit = (event) => {
    event.preventDefault();
    if (name in flags) return add(name, 'true');
    const { value } = event.target.elements;
    const text = value.value.trim();
    add(!isText(name) && name !== 'parent' && isId.test(text) ? 'id' : name, isTime(name) ? new Date(text).toISOString() : text);
    value.value = '';
  };
  return html`
    <form onSubmit=${submit}>
      <label>Filter by<select value=${name} onChange=${(event) => setName(event.target.value)}>
        ${Object.entries(fields)
          .filter(([one]) => isOffered(one))
          .map(([one, title]) => html`<option key=${one} value=${one}>${title}</option>`)}
        ${Object.entries(flags).map(([one, { title }]) => html`<option key=${one} value=${one}>${title}</option>`)}
      </select></label>
      ${
        !(name in flags) &&
        html`<input name="value" type=${isTime(name) ? 'datetime-local' : 'text'} aria-label="Value"
        placeholder=${isText(name) ? 'Text to search for' : 'Value or job ID'} required />`
      }
      <button>Add filter</button>
    </form>`;
}
