// The schedules view: one page of the schedules that match a search, or the one schedule that the URL names.
import { html, useEffect, useState } from '../lib/preact.js';
import { queryOf, to } from '../address.js';
import { useLive } from '../api.js';
import { isOldCluster } from '../job-filter.js';
import { Empty, Failure, Heading } from '../parts.js';
import { useSample } from '../samples.js';
import { Backfill } from '../schedule/backfill.js';
import { ScheduleForm } from '../schedule/form.js';
import { pathOf, readExactly } from '../schedule/requests.js';
import { ScheduleTable } from '../schedule/table.js';
import { Upcoming } from '../schedule/upcoming.js';
import { may, mayEdit } from '../session.js';

/** @typedef {{ prefix: string, queue: string }} Search */

const pageSize = 50;

/** @param {{ address: { name: string, filter: URLSearchParams }, cluster: any }} props */
export function Schedules({ address: { name, filter }, cluster }) {
  const search = { prefix: filter.get('prefix') ?? '', queue: filter.get('queue') ?? '' };
  const cursor = filter.get('cursor');
  const path = name ? pathOf(name) : `schedules?${queryOf({ ...search, cursor, limit: pageSize })}`;
  const { data, error, refresh } = useLive(path, 3000, readExactly);
  const [edited, setEdited] = useState(undefined); // the schedule being edited, or null for a new one
  const [backfilled, setBackfilled] = useState(null);
  const [created, setCreated] = useState(null); // a new schedule may belong to another page
  useEffect(() => setCreated(null), [path]);
  const saved = (savedName) => {
    setCreated(edited ? null : savedName);
    return refresh();
  };
  const isMissing = error?.code === 'schedule_not_found';
  const schedules = data && !isMissing ? (data.schedules ?? [data]) : [];
  const isPartial = Boolean(cursor || data?.next);
  return html`
    <${Heading} title=${name ? `Schedule ${name}` : 'Schedules'}>${
      name
        ? html`<a class="button" href=${to('schedules')}>All schedules</a>`
        : mayEdit() && html`<button type="button" class="main" onClick=${() => setEdited(null)}>New schedule</button>`
    }<//>
    ${!name && html`<${SearchForm} ...${search} />`}
    <${QueueNames} />
    ${created && html`<p class="notice good" role="status">Created <a href=${to('schedules', created)}>${created}</a>.</p>`}
    ${isMissing ? html`<${Missing} name=${name} />` : html`<${Failure} error=${error} />`}
    ${!data && !error && html`<${Empty}>Loading…<//>`}
    ${data?.schedules?.length === 0 && html`<${Empty}>${isPartial ? 'No schedules on this page.' : none(search)}<//>`}
    ${
      schedules.length > 0 &&
      html`<${Upcoming} schedules=${schedules} isPartial=${isPartial} />
        <${ScheduleTable} schedules=${schedules} edit=${setEdited} backfill=${setBackfilled} refresh=${refresh} />`
    }
    ${
      may('operate') &&
      schedules.some((schedule) => schedule.payloadHidden) &&
      html`<p class="quiet">Payloads are hidden from this token, so it cannot edit schedules here.</p>`
    }
    <nav class="buttons" aria-label="Pages">
      ${cursor && html`<a class="button" href=${to('schedules', '', search)}>First page</a>`}
      ${data?.next && html`<a class="button" href=${to('schedules', '', { ...search, cursor: data.next })}>Next page</a>`}
    </nav>
    ${
      edited !== undefined &&
      html`<${ScheduleForm} schedule=${edited} isOld=${isOldCluster(cluster?.clusterVersion)} saved=${saved}
        close=${() => setEdited(undefined)} />`
    }
    ${backfilled && html`<${Backfill} schedule=${backfilled} close=${() => setBackfilled(null)} />`}`;
}

/** @param {Search} search */
const none = ({ prefix, queue }) =>
  prefix || queue
    ? `No schedules${queue && ` in ${queue}`}${prefix && ` whose name starts with ${prefix}`}.`
    : 'No schedules yet. A schedule enqueues a job periodically, such as nightly or every five minutes.';

/** @param {{ name: string }} props */
const Missing = ({ name }) => html`
  <${Empty}>This schedule does not exist. If it was deleted, <a href=${to('jobs', '', { schedule: name })}>its jobs</a> may
    ${' '}still be retained.<//>`;

/** The suggestions for the queue, in the search and in the form. */
const QueueNames = () =>
  html`<datalist id="queues">${useSample()?.queues.map(({ name }) => html`<option key=${name} value=${name} />`)}</datalist>`;

/** @param {Search} search */
function SearchForm({ prefix, queue }) {
  const [typed, setTyped] = useState({ prefix, queue });
  useEffect(() => setTyped({ prefix, queue }), [prefix, queue]);
  const input = (name) => ({ value: typed[name], onInput: ({ target }) => setTyped({ ...typed, [name]: target.value }) });
  const submit = (event) => {
    event.preventDefault();
    location.hash = to('schedules', '', { prefix: typed.prefix.trim(), queue: typed.queue.trim() });
  };
  return html`
    <div class="filter">
      <form role="search" onSubmit=${submit}>
        <label>Name starts with<input spellcheck=${false} autocapitalize="none" ...${input('prefix')} /></label>
        <label>In queue<input list="queues" spellcheck=${false} autocapitalize="none" ...${input('queue')} /></label>
        <button>Search</button>
      </form>
    </div>`;
}
