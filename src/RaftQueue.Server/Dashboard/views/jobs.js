// The job list view, with bulk actions for all jobs that match the filter.
import { html, useReducer, useState } from '../lib/preact.js';
import { useLive } from '../api.js';
import { queryOf, to } from '../address.js';
import { BulkButton, RetryNow, bulkActions } from '../bulk.js';
import { effectOnTree } from '../flow/cancel-tree.js';
import { count, list } from '../format.js';
import { bulkFilter, readJobs } from '../job-lists.js';
import { JobTable, shownFields } from '../job-table.js';
import { Failure, Heading, SlowNotice, stateName } from '../parts.js';
import { Reasons } from '../reasons.js';
import { useSample } from '../samples.js';
import { SearchStatus, isTextSearch, useTextSearch } from '../search/text-search.js';
import { isRestricted, may } from '../session.js';
import { JobFilter } from '../search/filter-form.js';
import { countJobs, fitsState, needsUpgradeToChange, orderOf, read, unknownNames, words } from '../job-filter.js';
import { Operation } from '../operation.js';

const pageSize = 50;
const searchBudgetMs = 1000;

/** The states to which each bulk action applies. */
const statesOf = {
  retry: ['dead', 'cancelled'],
  move: ['ready', 'scheduled', 'retrying', 'blocked', 'dead'],
  cancel: ['ready', 'leased', 'scheduled', 'retrying', 'blocked'],
  delete: ['succeeded', 'dead', 'cancelled'],
};

const search = (path) => {
  const start = Date.now();
  return readJobs(path, shownFields, pageSize, (found) => found > 0 && Date.now() - start > searchBudgetMs);
};

export function Jobs({ filter: address, cluster }) {
  const unknown = unknownNames(address);
  if (unknown.length === 0)
    return html`<${JobList} filter=${read(address)} cursor=${address.get('cursor')} version=${cluster?.clusterVersion} />`;
  return html`
    <${Heading} title="Jobs"><a class="button" href=${to('jobs', '', read(address))}>Remove unknown filters</a><//>
    <${Failure} error=${{ message: `The dashboard cannot filter by ${list(unknown)}.` }} />`;
}

/** The list and the bulk actions are built from the same `filter`, so that an action changes only jobs that are listed. */
function JobList({ filter, cursor, version }) {
  const path = `jobs?${queryOf({ ...filter, order: orderOf(filter), cursor })}`;
  const isSearch = isTextSearch(filter) || 'error' in filter;
  const live = useLive(isSearch ? null : path, 3000, search, { stopsIfSlow: true });
  const textSearch = useTextSearch(isSearch ? path : null, shownFields, pageSize);
  const { data, error, refresh } = isSearch ? textSearch : live;
  const sample = useSample();
  const [operation, setOperation] = useState(null);
  const [changes, redraw] = useReducer((n) => n + 1, 0); // resets the table even while it is hovered
  const finished = async () => {
    await refresh();
    redraw();
  };
  const needsUpgrade = may('operate') && needsUpgradeToChange(filter, version);
  const mayChange = may('operate') && !needsUpgrade;
  const mayChangeAll = mayChange && (filter.queue !== undefined || !isRestricted()) && !filter.error && !filter.holdsLimit;
  const buttons = { filter, sample, isOffered: mayChangeAll && data?.jobs.length > 0, started: setOperation };
  const isFirst = !cursor;
  const hasReasons = String(filter.state) === 'dead' && isFirst && !isTextSearch(filter) && !filter.holdsLimit && !filter.tree;
  return html`
    <${Heading} title="Jobs"><${BulkButtons} key=${path} ...${buttons} /><//>
    <${JobFilter} filter=${filter} sample=${sample} version=${version} />
    ${
      needsUpgrade &&
      html`<p class="quiet">Changing all jobs of a schedule or a failure time needs <code>raftqueue cluster upgrade</code>.
        ${' '}You can still select jobs.</p>`
    }
    ${
      operation &&
      html`<${Operation} key=${operation.id} ...${operation} finished=${finished} close=${() => setOperation(null)} />`
    }
    <${Failure} error=${error} />
    ${isSearch ? html`<${SearchStatus} search=${textSearch} />` : html`<${SlowNotice} live=${live} subject="This list" />`}
    ${
      hasReasons &&
      html`<${Reasons} key=${`reasons ${path}`} filter=${filter} mayRetry=${mayChange} changes=${changes} retried=${finished}
        deadJobs=${countJobs(sample, { queue: filter.queue }, ['dead'])} />`
    }
    ${!data && !error && !isSearch && html`<p class="empty late" role="status">Searching…</p>`}
    ${
      data &&
      html`<${JobTable} key=${`${path} ${changes}`} jobs=${data.jobs}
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

/** Returns the states of the filter's jobs that an action changes. */
function selectedStates(action, filter) {
  // The only dead jobs that can be cancelled are those that hold their groups.
  const states = action === 'cancel' && filter.holdsGroup ? ['dead'] : statesOf[action];
  // Retrying jobs are included in scheduled. Cancelled jobs run again only if the user has asked for that state.
  const isImplied = (state) => state !== 'retrying' && !(action === 'retry' && state === 'cancelled');
  return states.filter((state) => (filter.state ? filter.state.includes(state) : isImplied(state)) && fitsState(filter, state));
}

/** The buttons that change all matching jobs on all pages. Each is shown only if its action applies to the filter. */
function BulkButtons({ filter, sample, isOffered, started }) {
  const button = (action) => {
    const states = selectedStates(action, filter);
    const applies = states.length > 0 && countJobs(sample, filter, states) !== 0 && (!filter.tree || action === 'cancel');
    const { verb, text } = bulkActions[action];
    const effect = filter.holdsGroup && action === 'cancel' ? 'The later jobs of their groups will run without them.' : text;
    const byState = states[0] === 'retrying' ? { state: undefined, retrying: true } : { state: states };
    const title = (jobs) =>
      `${verb} ${count(jobs)} ${list(states.map(stateName), 'or')} ${jobs === 1 ? 'job' : 'jobs'}${words(filter)}?`;
    const remainingPath = action === 'cancel' ? `jobs?${queryOf({ ...filter, state: states, order: orderOf(filter) })}` : null;
    return html`<${BulkButton} key=${action} name="${verb} all" action=${action} isOffered=${isOffered && applies}
      filter=${{ ...bulkFilter(filter), ...byState }} title=${title}
      text=${filter.tree ? effectOnTree : `${effect} This applies to all pages of the list.`}
      started=${(operation) => started({ ...operation, remainingPath })} />`;
  };
  return html`
    <${RetryNow} isOffered=${isOffered && String(filter.state) === 'retrying' && !filter.tree} filter=${bulkFilter(filter)}
      scope=${words(filter)} started=${started} />
    ${Object.keys(statesOf).map(button)}`;
}
