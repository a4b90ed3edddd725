// The jobs that wait for an operator: dead jobs that hold their groups, and jobs that succeeded with unread messages.
import { html } from './lib/preact.js';
import { queryOf, to } from './address.js';
import { useLive } from './api.js';
import { count, plural } from './format.js';
import { readJobs } from './job-lists.js';
import { JobLink } from './parts.js';
import { useSample } from './samples.js';
import { isAccessible } from './session.js';

const maxHolders = 1000;

const heldJobs = (queue) => to('jobs', '', { queue, holdsGroup: true });
const unreadJobs = (queue) => to('jobs', '', { queue, unreadMessages: true });

const readHolders = (path) => readJobs(path, 'queue,group,type', maxHolders);
const waitsForGroup = (job) => job.state === 'blocked' && job.group && !job.reason;

/** A hook that returns a function, which finds the dead job that holds the group of one of `jobs`, if there is one. */
export function useHolders(jobs) {
  const held = new Set(useSample()?.queues.flatMap(({ name, heldGroups }) => (heldGroups > 0 ? [name] : [])));
  const blocked = jobs.filter((job) => waitsForGroup(job) && held.has(job.queue));
  const shared = (field) => (blocked.every((job) => job[field] === blocked[0][field]) ? blocked[0][field] : null);
  const query =
    blocked.length > 0 && queryOf({ queue: shared('queue'), group: shared('group'), state: 'dead', holdsGroup: true });
  const { data } = useLive(query ? `jobs?${query}` : null, 5000, readHolders);
  return (job) => waitsForGroup(job) && data?.jobs.find(({ queue, group }) => queue === job.queue && group === job.group);
}

/** Names the queue of a moved job's copy or original. A copy has no ID while it is on its way to another shard. */
export const QueueOfJob = ({ id, queue }) => (id && isAccessible(queue) ? html`<a href=${to('jobs', id)}>${queue}</a>` : queue);

function HeldNotice({ job }) {
  const holder = useHolders([job])(job);
  return (
    holder &&
    html`<p class="notice bad attention"><strong>This job's group is held</strong> by the dead job <${JobLink} job=${holder} />.
      ${' '}The group continues when you retry, cancel, delete or move that job.</p>`
  );
}

export const QueueBadges = ({ queue: { name, heldGroups, jobsWithUnreadMessages } }) => html`
  ${heldGroups > 0 && html` <a class="badge bad" href=${heldJobs(name)}>${plural(heldGroups, 'held group')}</a>`}
  ${
    jobsWithUnreadMessages > 0 &&
    html` <a class="badge" href=${unreadJobs(name)}>${count(jobsWithUnreadMessages)} with unread messages</a>`
  }`;

export const QueueNotices = ({ queue: { name, heldGroups, jobsWithUnreadMessages } }) => html`
  ${
    heldGroups > 0 &&
    html`<p class="notice bad attention">This queue has <a href=${heldJobs(name)}>${plural(heldGroups, 'held group')}</a>.
      ${' '}A held group waits until you retry, cancel, delete or move its dead job.</p>`
  }
  ${
    jobsWithUnreadMessages > 0 &&
    html`<p class="notice attention"><a href=${unreadJobs(name)}>${plural(jobsWithUnreadMessages, 'job')} succeeded with unread
      ${' '}messages</a>.</p>`
  }`;

export const JobNotices = ({ job, job: { queue, group, holdsGroup, unreadMessages, movedTo } }) => html`
  <${HeldNotice} job=${job} />
  ${
    movedTo &&
    html`<p class="notice attention"><strong>This job was moved</strong> to <${QueueOfJob} ...${movedTo} />, where it has a new
      ${' '}ID. It cannot be retried, but its copy can be returned from there.</p>`
  }
  ${
    holdsGroup &&
    html`<p class="notice bad attention"><strong>This job holds its group.</strong> The later jobs of${' '}
      <a href=${to('jobs', '', { queue, group })}>${group}</a> wait until you retry it, so that it runs first, or cancel, delete
      ${' '}or move it. The <a href=${to('queues', queue)}>queue's limits</a> can also let all its groups continue.</p>`
  }
  ${
    unreadMessages > 0 &&
    html`<p class="notice attention"><strong>This job succeeded with ${plural(unreadMessages, 'unread message')}.</strong>
      ${' '}It is retained like a dead job. Act on its messages, and then run it again or delete it.</p>`
  }`;
