// How much of a queue runs at once, starts in a time, waits, and how long an attempt may take: in words, and to change them.
import { html, useState } from './lib/preact.js';
import { change } from './api.js';
import { count, duration, plural } from './format.js';
import { Dialog, Failure } from './parts.js';

export function limitsInWords({ concurrency, groupConcurrency, rate, maxJobs, onFull, deadLetterQueue, defaults }) {
  return [
    concurrency && `At most ${plural(concurrency, 'job')} at once.`,
    groupConcurrency && `At most ${plural(groupConcurrency, 'job')} of one group at once.`,
    defaults?.group && `Jobs without a group of their own are of the group ${defaults.group}.`,
    rate && `At most ${plural(rate.permits, 'job')} started in ${duration(rate.perMs)}${rate.burst ? `, ${count(rate.burst)} at once` : ''}.`,
    defaults?.limits && `Every job needs a permit of ${defaults.limits.join(', ')}.`,
    maxJobs && `At most ${plural(maxJobs, 'unfinished job')}. Further ones ${onFull === 'wait' ? 'wait for room' : 'are refused'}.`,
    deadLetterQueue && `Jobs that die go on to ${deadLetterQueue}.`,
    defaults?.timeoutMs && `An attempt may take ${duration(defaults.timeoutMs)}, unless the job says otherwise.`,
  ].filter(Boolean);
}

export function Limits({ name, settings, saved }) {
  const [isOpen, setOpen] = useState(false);
  const done = async () => {
    setOpen(false);
    await saved();
  };
  return html`
    <button type="button" onClick=${() => setOpen(true)}>Limits</button>
    ${isOpen && html`<${Dialog} title="Limits of ${name}" close=${() => setOpen(false)}><${Form} name=${name} settings=${settings} done=${done} cancel=${() => setOpen(false)} /><//>`}`;
}

function Form({ name, settings: { concurrency, rate, maxJobs, onFull, deadLetterQueue, defaults }, done, cancel }) {
  const [error, setError] = useState(null);
  const save = async (event) => {
    event.preventDefault();
    const fields = event.target.elements;
    const number = (field, unit = 1) => (fields[field].value === '' ? null : Math.round(fields[field].value * unit));
    const permits = number('permits');
    const timeoutMs = number('timeout', 1000);
    const hasOtherDefaults = Object.keys(defaults ?? {}).some((field) => field !== 'timeoutMs');
    try {
      await change('PATCH', `queues/${name}`, {
        concurrency: number('concurrency'),
        rate: permits && { permits, perMs: number('seconds', 1000) ?? 1000 },
        maxJobs: number('maxJobs'),
        onFull: fields.onFull.value || null,
        deadLetterQueue: fields.deadLetterQueue.value.trim() || null,
        defaults: timeoutMs || hasOtherDefaults ? { timeoutMs } : null,
      });
      await done();
    } catch (problem) {
      setError(problem);
    }
  };
  const input = (field, value, min = 1) => html`<input name=${field} type="number" min=${min} step=${min} value=${value} placeholder="no limit" />`;
  return html`
    <form class="sheet limits" onSubmit=${save}>
      <${Failure} error=${error} isForm />
      <label>Jobs that run at once ${input('concurrency', concurrency)}</label>
      <div class="pair">
        <label>Jobs that start ${input('permits', rate?.permits)}</label>
        <label>per … seconds ${input('seconds', (rate?.perMs ?? 1000) / 1000, 0.001)}</label>
      </div>
      <div class="pair">
        <label>Unfinished jobs in the queue ${input('maxJobs', maxJobs)}</label>
        <label>When it is full, new jobs<select name="onFull">
          <option value="">are refused</option>
          <option value="wait" selected=${onFull === 'wait'}>wait for room</option>
        </select></label>
      </div>
      <label>Dead letter queue <input name="deadLetterQueue" value=${deadLetterQueue} placeholder="none" /><small>Jobs that die go on to it.</small></label>
      <label>Seconds that an attempt may take ${input('timeout', defaults?.timeoutMs && defaults.timeoutMs / 1000, 0.001)}
        <small>After that it counts as failed. For jobs that are enqueued from now on and do not bring their own limit.</small></label>
      <div class="buttons"><button type="button" onClick=${cancel}>Cancel</button><button class="main">Save</button></div>
    </form>`;
}
