// The job list view, with bulk actions for all jobs that match the filter.
import { html, useReducer, useState } from '../lib/preact.js';
import { change, useLive } from '../api.js';
import { to } from '../address.js';
import { count, list, plural } from '../format.js';
import { bulkFilter, readJobs } from '../job-lists.js';
import { JobTable, shownFields } from '../job-table.js';
import { Action, Failure, Heading, stateName } from '../parts.js';
import { Reasons } from '../reasons.js';
import { useSample } from '../samples.js';
import { SearchStatus, isTextSearch, useTextSearch } from '../search/text-search.js';
import { isRestricted, may } from '../session.js';
import { JobFilter, countJobs, fitsFlags, read, unknownNames, words } from '../job-filter.js';
import { Operation, retryNowQuestion } from '../operation.js';

const pageSize = 50;
const searchBudgetMs = 1000;

/** The bulk actions, and the job states that each applies to. */
const changes = [
  {
    action: 'retry',
    name: 'Retry',
    done: 'retried',
    states: ['dead', 'cancelled'],
    effect: 'The jobs will run again with their attempt counts reset.',
  },
  {
    action: 'cancel',
    name: 'Cancel',
    done: 'cancelled',
    kind: 'danger',
    states: ['ready', 'leased', 'scheduled', 'retrying', 'blocked'],
    effect: 'Waiting jobs will not run. Running jobs are signaled to stop, but may still finish.',
  },
  {
    action: 'delete',
    name: 'Delete',
    done: 'deleted',
    kind: 'danger',
    states: ['succeeded', 'dead', 'cancelled'],
    effect: 'This cannot be undone.',
  },
];

/** The only dead jobs that can be cancelled are those that hold their groups. */
const changesOfHolders = changes.map((one) =>
  one.action === 'cancel' ? { ...one, states: ['dead'], effect: 'The later jobs of their groups will run without them.' } : one,
);

const search = (path) => {
  const start = Date.now();
  return readJobs(path, shownFields, pageSize, (found) => found > 0 && Date.now() - start > searchBudgetMs);
};

export function Jobs({ filter: address }) {
  const unknown = unknownNames(address);
  if (unknown.length === 0) return html`<${JobList} filter=${read(address)} cursor=${address.get('cursor')} />`;
  return html`
    <${Heading} title="Jobs"><a class="button" href=${to('jobs', '', read(address))}>Remove unknown filters</a><//>
    <${Failure} error=${{ message: `The dashboard cannot filter by ${list(unknown)}.` }} />`;
}

/** The list and the bulk actions are built from the same `filter`, so that an action changes only jobs that are listed. */
function JobList({ filter, cursor }) {
  const parameters = { order: ['newest'], ...filter, cursor: cursor ? [cursor] : [] }; // the API defaults to oldest first
  const query = new URLSearchParams(Object.entries(parameters).flatMap(([name, values]) => values.map((one) => [name, one])));
  const path = `jobs?${query}`;
  const isSearch = isTextSearch(filter);
  const live = useLive(isSearch ? null : path, 3000, search);
  const textSearch = useTextSearch(isSearch ? path : null, shownFields, pageSize);
  const { data, error, refresh } = isSearch ? textSearch : live;
  const sample = useSample();
  const [operation, setOperation] = useState(null);
  const [changed, redraw] = useReducer((n) => n + 1, 0); // resets the table even while it is hovered
  const finished = async () => {
    await refresh();
    redraw();
  };
  const begin = async ({ action, done }, states) => {
    const fields = bulkFilter(filter);
    const { operation: id } = await change('POST', 'jobs/bulk', {
      action,
      filter: { ...fields, ...(states[0] === 'retrying' ? { state: undefined, retrying: true } : { state: states }) },
    });
    const criteria = to('', '', { ...filter, state: states, order: 'newest' }).split('?')[1];
    setOperation({ id, done, remainingPath: action === 'cancel' ? `jobs?${criteria}` : null });
  };
  const found = data?.jobs.length > 0;
  const mayChangeAll = may('operate') && (filter.queue !== undefined || !isRestricted());
  const isFirst = !cursor;
  return html`
    <${Heading} title="Jobs">
      ${
        mayChangeAll &&
        found &&
        !filter.error &&
        !filter.holdsLimit &&
        html`<${RetryNow} filter=${filter} sample=${sample} begin=${begin} />
        ${(filter.holdsGroup ? changesOfHolders : changes).map(
          (one) => html`<${BulkAction} key=${one.action} one=${one} filter=${filter} sample=${sample} begin=${begin} />`,
        )}`
      }
    <//>
    <${JobFilter} filter=${filter} sample=${sample} />
    ${
      operation &&
      html`<${Operation} key=${operation.id} ...${operation} finished=${finished} close=${() => setOperation(null)} />`
    }
    <${Failure} error=${error} />
    ${isSearch && html`<${SearchStatus} search=${textSearch} />`}
    ${
      String(filter.state) === 'dead' &&
      isFirst &&
      !isSearch &&
      !filter.holdsLimit &&
      !filter.tree &&
      html`<${Reasons} key=${`reasons ${path}`} path=${path} filter=${filter} retried=${finished} />`
    }
    ${!data && !error && !isSearch && html`<p class="empty late" role="status">Searching…</p>`}
    ${
      data &&
      html`<${JobTable} key=${`${path} ${changed}`} jobs=${data.jobs}
      refresh=${refresh}>${isFirst ? none(filter) : 'No more jobs.'}<//>`
    }
    <nav class="buttons" aria-label="Pages">
      ${!isFirst && html`<a class="button" href=${to('jobs', '', filter)}>First page</a>`}
      ${data?.next && html`<a class="button" href=${to('jobs', '', { ...filter, cursor: data.next })}>Next page</a>`}
    </nav>`;
}

/** The message shown if no jobs match the filter. */
function none(filter) {
  const isKept =
    filter.holdsGroup || filter.unreadMessages || filter.state?.every((state) => state !== 'succeeded' && state !== 'cancelled');
  return (
    `No ${filter.state ? `${filter.state.map(stateName).join(' or ')} ` : ''}jobs${words(filter)}.` +
    `${isKept ? '' : ' Finished jobs are retained for a limited time.'}`
  );
}

function RetryNow({ filter, sample, begin }) {
  const number = countJobs(sample, filter, ['retrying']);
  if (String(filter.state) !== 'retrying' || number === 0 || filter.tree) return null;
  const question = retryNowQuestion(`${number === null ? 'all retrying jobs' : plural(number, 'job')}${words(filter)}`);
  const press = () => begin({ action: 'retry', done: 'retried' }, ['retrying']);
  return html`<${Action} press=${press} question=${question}>Retry now<//>`;
}

/** A bulk action button for all matching jobs on all pages. It is shown only if the action applies to the filter. */
function BulkAction({ one, filter, sample, begin }) {
  // Retrying jobs are included in scheduled.
  const states = one.states
    .filter((state) => (filter.state ? filter.state.includes(state) : state !== 'retrying'))
    .filter((state) => fitsFlags(filter, state));
  const number = countJobs(sample, filter, states);
  if (states.length === 0 || number === 0 || (filter.tree && one.action !== 'cancel')) return null;
  const question = {
    title:
      `${one.name} ${number === null ? 'all' : count(number)} ${list(states.map(stateName))} ` +
      `${number === 1 ? 'job' : 'jobs'}${words(filter)}?`,
    text: `${one.effect} This applies to all pages of the list.`,
    yes: `${one.name} jobs`,
  };
  return html`<${Action} kind=${one.kind} press=${() => begin(one, states)} question=${question}>${one.name} all<//>`;
}
