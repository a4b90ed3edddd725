// The queue details view: job counts by state, limits, and actions that apply to the whole queue.
import { html, useState } from '../lib/preact.js';
import { change, useLive } from '../api.js';
import { to } from '../address.js';
import { QueueNotices } from '../attention.js';
import { capital, count, duration, plural } from '../format.js';
import { History } from '../history/history.js';
import { Limits, describeLimits } from '../limits.js';
import { Operation, retryNowQuestion } from '../operation.js';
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
      ${!error && may('operate') && html`<${Buttons} queue=${queue} refresh=${refresh} begin=${setOperation} />`}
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
  const start = (what, done) => async () => {
    const { operation: id } = await change('POST', `${path}/${what}`);
    begin({ id, done });
  };
  const retryNow = async () => {
    const { operation: id } = await change('POST', 'jobs/bulk', { action: 'retry', filter: { queue: name, retrying: true } });
    begin({ id, done: 'retried' });
  };
  const remove = async () => {
    await change('DELETE', `${path}${unfinished > 0 ? '?force=true' : ''}`);
    location.hash = to('queues');
  };
  const retryQuestion = retryNowQuestion(`${plural(retrying, 'job')} in ${name}`);
  const redriveQuestion = {
    title: `Retry ${plural(counts.dead, 'dead job')} in ${name}?`,
    text: 'The jobs will run again with their attempt counts reset.',
    yes: 'Retry jobs',
  };
  const purgeQuestion = {
    title: `Delete ${plural(all - counts.leased, 'job')} in ${name}?`,
    text:
      `All jobs in this queue that are not running will be deleted, ` +
      `including ${plural(unfinished - counts.leased, 'unfinished job')}. This cannot be undone.`,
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
    ${retrying > 0 && html`<${Action} key="retry-now" press=${retryNow} question=${retryQuestion}>Retry now<//>`}
    ${
      counts.dead > 0 &&
      html`<${Action} key="redrive" press=${start('redrive', 'retried')} question=${redriveQuestion}>Retry dead jobs<//>`
    }
    ${
      all > counts.leased &&
      html`<${Action} key="purge" kind="danger" press=${start('purge', 'deleted')} question=${purgeQuestion}>Delete jobs<//>`
    }
    <${Action} key="delete" kind="danger" press=${remove} question=${deleteQuestion}>Delete queue<//>`;
}
