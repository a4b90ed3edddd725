// The jobs that wait for an operator: dead jobs that hold their groups, and jobs that succeeded with unread messages.
import { html } from './lib/preact.js';
import { to } from './address.js';
import { count, plural } from './format.js';

const heldJobs = (queue) => to('jobs', '', { queue, holdsGroup: true });
const unreadJobs = (queue) => to('jobs', '', { queue, unreadMessages: true });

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

export const JobNotices = ({ job: { queue, group, holdsGroup, unreadMessages } }) => html`
  ${
    holdsGroup &&
    html`<p class="notice bad attention"><strong>This job holds its group.</strong> The later jobs of${' '}
      <a href=${to('jobs', '', { queue, group })}>${group}</a> wait until you retry it, so that it runs first, or cancel, delete
      ${' '}or move it. The <a href=${to('queues', queue)}>queue's limits</a> can also let all its groups continue.</p>`
  }
  ${
    unreadMessages > 0 &&
    html`<p class="notice attention"><strong>This job succeeded with ${plural(unreadMessages, 'unread message')}.</strong>
      ${' '}It is retained like a dead job. Act on its messages, and then run it again,
      ${' '}or delete it from <a href=${unreadJobs(queue)}>the list</a>.</p>`
  }`;
