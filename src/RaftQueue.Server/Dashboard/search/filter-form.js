// The controls that edit the filter of the job list.
import { html, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { count } from '../format.js';
import { countJobs, defaultOrder, fields, flags, flagsOf, isOldCluster, isTime, orderOf, shown } from '../job-filter.js';
import { stateName, states } from '../parts.js';
import { session } from '../session.js';

/** @typedef {Record<string, string[]>} Filter */

/** What `order=state` means for each state. */
const ownOrders = {
  ready: 'Next to run first',
  leased: 'Longest running first',
  scheduled: 'Next due first',
  retrying: 'Next due first',
  blocked: 'By what they wait for',
  succeeded: 'Last finished first',
  dead: 'Last failed first',
  cancelled: 'Last cancelled first',
};

/** @param {Filter} filter */
function ownOrderOf(filter) {
  const only = filter.state ?? flagsOf(filter).map(([, flag]) => flag.state);
  if (only.length !== 1) return filter.queue ? 'By state' : 'By queue and state';
  return `${ownOrders[only[0]] ?? 'By state'}${filter.queue ? '' : ', per queue'}`;
}

/** @param {{ filter: Filter, sample: any, version?: number }} props */
export function JobFilter({ filter, sample, version }) {
  const go = (change) => {
    location.hash = to('jobs', '', { ...filter, ...change });
  };
  const add = (name, value) => {
    if (name === 'id') return location.assign(to('jobs', value));
    const values = name === 'tag' || name === 'state' ? [...new Set([...(filter[name] ?? []), value])] : value;
    go({ [name]: values, ...(name === 'tree' && orderOf(filter) === 'state' && { order: null }) });
  };
  const queue = filter.queue?.[0] ?? '';
  const state = filter.state?.join(' or ') ?? '';
  const queues = new Set([...(sample?.queues ?? []).map((one) => one.name), queue].filter(Boolean));
  const numbered = (one) => {
    const jobs = countJobs(sample, { queue: filter.queue }, [one]);
    return jobs === null ? stateName(one) : `${stateName(one)} (${count(jobs)})`;
  };
  const setOrder = ({ target: { value } }) => go({ order: value === defaultOrder(filter) ? null : value });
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
      <label class="order">Order<select value=${orderOf(filter)} onChange=${setOrder}>
        ${!filter.tree && html`<option value="state">${ownOrderOf(filter)}</option>`}
        <option value="newest">Newest first</option>
        <option value="oldest">Oldest first</option>
      </select></label>
      <${AddField} choices=${choicesOf(filter, version)} add=${add} />
    </div>
    <${Chips} filter=${filter} go=${go} />`;
}

/** @param {{ filter: Filter, go: (change: object) => void }} props */
const Chips = ({ filter, go }) => html`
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

/**
 * Returns the name and title of what can be added to a filter. A failure reason is chosen from the list of reasons instead.
 *
 * @param {Filter} filter
 * @param {number} [version]
 */
const choicesOf = (filter, version) => [
  ...Object.entries(fields).filter(([name]) => name !== 'error' && (name !== 'payloadContains' || session.payloads)),
  ...(isOldCluster(version) ? [] : Object.entries(flags).map(([name, { title }]) => [name, title])),
  ...(filter.state && !filter.state.includes('retrying') ? [['state', 'Another state']] : []),
  ['id', 'Job ID'],
];

/** The form starts with Type, so a pasted job ID or short ID works without a choice. Under any other name, it is text. */
const isPastedId = (name, text) => name === 'type' && /^([0-9a-v]{26}|#[0-9a-v]{7})$/.test(text);

/** @param {{ choices: string[][], add: (name: string, value: string) => void }} props */
function AddField({ choices, add }) {
  const [chosen, setName] = useState('type');
  const name = choices.some(([one]) => one === chosen) ? chosen : 'type';
  const submit = (event) => {
    event.preventDefault();
    if (name in flags) return add(name, 'true');
    const { value } = event.target.elements;
    const text = value.value.trim();
    add(isPastedId(name, text) ? 'id' : name, isTime(name) ? new Date(text).toISOString() : text);
    if (name !== 'state') value.value = '';
  };
  const placeholder = { type: 'Type or job ID', id: 'Full or short ID', parent: 'Full job ID', tree: 'Full job ID' }[name];
  const control =
    name === 'state'
      ? html`<select name="value" aria-label="Value">${states
          .filter((one) => one !== 'retrying')
          .map((one) => html`<option key=${one} value=${one}>${stateName(one)}</option>`)}</select>`
      : html`<input name="value" type=${isTime(name) ? 'datetime-local' : 'text'} step="any" aria-label="Value" required
          placeholder=${placeholder ?? (name.endsWith('Contains') ? 'Text to search for' : 'Value')} />`;
  return html`
    <form onSubmit=${submit}>
      <label>Filter by<select value=${name} onChange=${(event) => setName(event.target.value)}>
        ${choices.map(([one, title]) => html`<option key=${one} value=${one}>${title}</option>`)}
      </select></label>
      ${!(name in flags) && control}
      <button>Add filter</button>
    </form>`;
}
