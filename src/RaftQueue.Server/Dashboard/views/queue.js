// The queue details view: job counts by state, limits, and actions that apply to the whole queue.
import { html, useState } from '../lib/preact.js';
import { change, useLive } from '../api.js';
import { to } from '../address.js';
import { QueueNotices } from '../attention.js';
import { BulkButton, RetryNow } from '../bulk.js';
import { hasDraft } from '../drafts.js';
import { capital, count, duration, plural } from '../format.js';
import { History } from '../history/history.js';
import { effectOnDependents } from '../job/dependents.js';
import { Limits, describeLimits } from '../limits.js';
import { Operation } from '../operation.js';
import { Action, Failure, Heading, countOf, stateName, states } from '../parts.js';
import { may } from '../session.js';
import { WhyWaiting, useWhyWaiting } from '../waiting.js';

export function Queue({ address }) {
  const { name } = address;
  const { data: queue, error, refresh } = useLive(`queues/${encodeURIComponent(name)}`);
  const [operation, setOperation] = useState(null);
  const why = useWhyWaiting(name);
  const history = html`<${History} address=${address} isOptional=${!queue} />`; // outlives a removed queue
  if (!queue) return html`<${Heading} title=${name} /><${Failure} error=${error} />${error?.status === 404 && history}`;
  const { counts, settings, paused, oldestReadyAgeMs, oldestGroupBlockedAgeMs, heldBy } = queue;
  const limits = describeLimits(settings);
  const unfinished = counts.scheduled + counts.ready + counts.leased + counts.blocked;
  return html`
    <${Heading} title=${name}>
      ${!error && html`<a class="button" href=${to('jobs', '', { queue: name })}>View jobs</a>`}
      ${(!error || hasDraft()) && may('operate') && html`<${Buttons} queue=${queue} refresh=${refresh} begin=${setOperation} />`}
    <//>
    <${Failure} error=${error} />
    ${paused && html`<p class="notice">This queue is paused. Jobs can be enqueued, but none are leased until it is resumed.</p>`}
    <${QueueNotices} queue=${queue} />
    ${
      unfinished > 0.8 * settings.maxJobs &&
      html`<p class="notice">
      This queue is ${unfinished < settings.maxJobs ? 'nearly full' : 'full'}: it has ${plural(unfinished, 'unfinished job')},
      ${' '}and its limit is ${count(settings.maxJobs)}.</p>`
    }
    ${!paused && why && html`<p class=${why.isUnattended ? 'notice bad' : 'notice'}><${WhyWaiting} queue=${name} /></p>`}
    ${
      operation &&
      html`<${Operation} key=${operation.id} ...${operation} finished=${refresh} close=${() => setOperation(null)} />`
    }
    <ul class="figures states">${states.map(
      (state) => html`
      <li key=${state} class="card figure ${state === 'dead' && counts.dead > 0 ? 'bad' : ''}">
        <a href=${to('jobs', '', { queue: name, state })}><span
          class="name">${capital(stateName(state))}</span> <strong>${count(countOf(queue, state))}</strong>
        ${
          state === 'ready' &&
          html`<small>${counts.ready > 0 ? `longest wait ${duration(oldestReadyAgeMs)}` : 'none waiting'}</small>`
        }
        ${
          state === 'blocked' &&
          oldestGroupBlockedAgeMs !== undefined &&
          html`<small>longest wait for a group ${duration(oldestGroupBlockedAgeMs)}</small>`
        }
        ${state === 'retrying' && html`<small>included in scheduled</small>`}</a>
      </li>`,
    )}
    </ul>
    <section class="card">
      <h2>Limits</h2>
      ${heldBy.map(
        ({ limit, jobs }) => html`
        <p key=${limit}>The named limit <a href=${to('limits')}>${limit}</a> holds back ${plural(jobs, 'job')}.</p>`,
      )}
      ${
        limits.length > 0
          ? html`<ul>${limits.map((limit) => html`<li key=${limit}>${limit}</li>`)}</ul>`
          : html`<p class="quiet">This queue has no limits of its own.</p>`
      }
      ${
        Object.keys(settings).length > 0 &&
        html`<details><summary>All settings</summary><pre tabindex="0"
        aria-label="All settings">${JSON.stringify(settings, null, 2)}</pre></details>`
      }
    </section>
    ${history}`;
}

function Buttons({ queue: { name, paused, counts, retrying, settings }, refresh, begin }) {
  const path = `queues/${name}`;
  const unfinished = counts.ready + counts.leased + counts.scheduled + counts.blocked;
  const all = Object.values(counts).reduce((sum, jobs) => sum + jobs, 0);
  const pause = async () => {
    await change('POST', `${path}/${paused ? 'resume' : 'pause'}`);
    await refresh();
  };
  const purge = async () => begin({ id: (await change('POST', `${path}/purge`)).operation, done: 'deleted' });
  const remove = async () => {
    await change('DELETE', `${path}${unfinished > 0 ? '?force=true' : ''}`);
    location.hash = to('queues');
  };
  const purgeQuestion = {
    title: `Delete ${plural(all - counts.leased, 'job')} in ${name}?`,
    text:
      `All jobs in this queue that are not running will be deleted, ` +
      `including ${plural(unfinished - counts.leased, 'unfinished job')} and any that arrive before you confirm. ` +
      `This cannot be undone. ${effectOnDependents('delete')}`,
    yes: 'Delete jobs',
  };
  const deleteQuestion = {
    title: `Delete the queue ${name}?`,
    text:
      `The queue's settings and ${plural(all, 'job')} (${count(unfinished)} unfinished) will be deleted. ` +
      'This cannot be undone. Enqueuing a job will create the queue again.',
    yes: 'Delete queue',
  };
  return html`
    <${Action} press=${pause}>${paused ? 'Resume' : 'Pause'}<//>
    <${Limits} name=${name} settings=${settings} saved=${refresh} />
    <${RetryNow} isOffered=${retrying > 0} filter=${{ queue: name }} scope=" in ${name}" started=${begin} />
    <${BulkButton} name="Retry dead jobs" isOffered=${counts.dead > 0} action="retry" filter=${{ queue: name, state: 'dead' }}
      title=${(jobs) => `Retry ${plural(jobs, 'dead job')} in ${name}?`} started=${begin} />
    ${all > counts.leased && html`<${Action} key="purge" kind="danger" press=${purge} question=${purgeQuestion}>Delete jobs<//>`}
    <${Action} key="delete" kind="danger" press=${remove} question=${deleteQuestion}>Delete queue<//>`;
}
