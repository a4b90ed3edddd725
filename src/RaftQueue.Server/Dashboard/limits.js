// A queue's concurrency, rate, size and timeout limits: their descriptions and the form that edits them.
import { html, useState } from './lib/preact.js';
import { change } from './api.js';
import { count, duration, plural } from './format.js';
import { Dialog, Failure } from './parts.js';
import { mayEdit } from './session.js';

export function describeLimits({ concurrency, groupConcurrency, rate, maxJobs, onFull, onDead, deadLetterQueue, defaults }) {
  return [
    concurrency && `Concurrency limit: ${plural(concurrency, 'job')}.`,
    groupConcurrency && `Concurrency limit per group: ${plural(groupConcurrency, 'job')}.`,
    defaults?.group && `Default group: ${defaults.group}.`,
    rate &&
      `Rate limit: ${plural(rate.permits, 'job')} per ${duration(rate.perMs)}` +
        `${rate.burst ? `, in bursts of up to ${count(rate.burst)}` : ''}.`,
    defaults?.limits && `Named limits for every job: ${defaults.limits.join(', ')}.`,
    maxJobs &&
      `Size limit: ${plural(maxJobs, 'unfinished job')}. ` +
        `Further jobs ${onFull === 'wait' ? 'wait for capacity' : 'are rejected'}.`,
    onDead === 'hold' && 'A dead job holds its ordered group.',
    deadLetterQueue && `Dead letter queue: ${deadLetterQueue}.`,
    defaults?.timeoutMs && `Default timeout per attempt: ${duration(defaults.timeoutMs)}.`,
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
    ${
      isOpen &&
      html`<${Dialog} title="Limits for ${name}" close=${() => setOpen(false)}><${Form} name=${name}
      settings=${settings} done=${done} cancel=${() => setOpen(false)} /><//>`
    }`;
}

function Form({ name, settings: { concurrency, rate, maxJobs, onFull, onDead, deadLetterQueue, defaults }, done, cancel }) {
  const [error, setError] = useState(null);
  const save = async (event) => {
    event.preventDefault();
    const fields = event.target.elements;
    const number = (field, unit = 1) => (fields[field].value === '' ? null : Math.round(fields[field].value * unit));
    const permits = number('permits');
    const timeoutMs = number('timeout', 1000);
    const target = fields.deadLetterQueue.value.trim();
    const hasOtherDefaults = Object.keys(defaults ?? {}).some((field) => field !== 'timeoutMs');
    try {
      await change('PATCH', `queues/${name}`, {
        concurrency: number('concurrency'),
        rate: permits && { permits, perMs: number('seconds', 1000) ?? 1000 },
        maxJobs: number('maxJobs'),
        onFull: fields.onFull.value || null,
        // An unchanged value is omitted, because cluster version 4 does not know the field.
        onDead: fields.onDead.value === (onDead ?? 'continue') ? undefined : fields.onDead.value,
        // An unchanged dead letter queue is omitted, because the token may not have access to it.
        deadLetterQueue: target === deadLetterQueue ? undefined : target || null,
        defaults: timeoutMs || hasOtherDefaults || !mayEdit() ? { timeoutMs } : null,
      });
      await done();
    } catch (problem) {
      setError(problem);
    }
  };
  const input = (field, value, min = 1) =>
    html`<input name=${field} type="number" min=${min} step=${min} defaultValue=${value} placeholder="no limit" />`;
  return html`
    <form class="sheet limits" onSubmit=${save}>
      <${Failure} error=${error} isForm />
      <label>Max concurrent jobs ${input('concurrency', concurrency)}</label>
      <div class="pair">
        <label>Rate limit (jobs) ${input('permits', rate?.permits)}</label>
        <label>Rate period (seconds) ${input('seconds', (rate?.perMs ?? 1000) / 1000, 0.001)}</label>
      </div>
      <div class="pair">
        <label>Max unfinished jobs ${input('maxJobs', maxJobs)}</label>
        <label>When the queue is full, new jobs<select name="onFull">
          <option value="">are rejected</option>
          <option value="wait" selected=${onFull === 'wait'}>wait for capacity</option>
        </select></label>
      </div>
      <label>When a job dies, its ordered group<select name="onDead">
          <option value="continue">continues with the next job</option>
          <option value="hold" selected=${onDead === 'hold'}>waits for the dead job</option>
        </select></label>
      <label>Dead letter queue <input name="deadLetterQueue" defaultValue=${deadLetterQueue} placeholder="none" />
        <small>Dead jobs are moved to this queue, unless they have dependencies or a resume state, or hold their
          ${' '}group.</small></label>
      <label>Timeout per attempt (seconds) ${input('timeout', defaults?.timeoutMs && defaults.timeoutMs / 1000, 0.001)}
        <small>An attempt that runs longer fails. Applies to new jobs that do not set their own timeout.</small></label>
      <div class="buttons"><button type="button" onClick=${cancel}>Cancel</button><button class="main">Save</button></div>
    </form>`;
}
