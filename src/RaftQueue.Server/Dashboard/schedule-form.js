// The dialog that creates or edits a recurring schedule.
import { html, useState } from './lib/preact.js';
import { change } from './api.js';
import { duration } from './format.js';
import { Dialog, Failure } from './parts.js';
import { now } from './samples.js';

const ownZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
const zones = ['UTC', ...Intl.supportedValuesOf('timeZone')];

/**
 * A reviver for JSON.parse that preserves numbers that JavaScript would alter, such as 12345678901234567890 or 1.0, so that they
 * are sent back exactly as they were written.
 */
export const exact = (_, value, context) =>
  typeof value === 'number' && context && JSON.rawJSON && String(value) !== context.source ? JSON.rawJSON(context.source) : value;

/** The initial values of the form's fields. */
function start(schedule) {
  const payload = schedule?.job.payload;
  return {
    name: schedule?.name ?? '',
    kind: schedule?.everyMs ? 'every' : 'cron',
    cron: schedule?.cron ?? '',
    timeZone: schedule?.timeZone ?? ownZone,
    dayMatch: schedule?.dayMatch ?? 'either',
    seconds: (schedule?.everyMs ?? 300_000) / 1000,
    queue: schedule?.queue ?? '',
    type: schedule?.job.type ?? '',
    payload: payload === undefined ? '' : JSON.stringify(payload, null, 2),
    missed: schedule?.missed ?? 'one',
    overlap: schedule?.overlap ?? 'allow',
  };
}

/** Returns whether `dayMatch` has an effect on a cron expression. */
export function restrictsBothDays(cron) {
  const fields = cron.trim().split(/\s+/);
  return fields.length >= 5 && [fields.at(-3), fields.at(-1)].every((field) => !/^[*?]/.test(field));
}

/** Builds the request body. Job properties that the form does not show, such as tags, are preserved. */
function body(values, schedule) {
  const { payload: _, ...job } = schedule?.job ?? {};
  job.type = values.type || undefined;
  if (values.payload.trim()) job.payload = JSON.parse(values.payload, exact);
  const dayMatch = values.dayMatch === 'both' ? 'both' : undefined;
  const when =
    values.kind === 'every'
      ? { everyMs: Math.round(values.seconds * 1000) }
      : { cron: values.cron, timeZone: values.timeZone, dayMatch };
  return { ...when, queue: values.queue, job, missed: values.missed, overlap: values.overlap };
}

/** `schedule` is the schedule to edit, or null to create one. `taken` lists the names that are already in use. */
export function ScheduleForm({ schedule, taken, saved, close }) {
  const [values, setValues] = useState(() => start(schedule));
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const setFieldError = (pointer, detail) => setError({ message: detail, errors: [{ pointer, detail }] });
  const save = async (event) => {
    event.preventDefault();
    if (taken.includes(values.name)) return setFieldError('/name', 'A schedule with this name already exists.');
    let request;
    try {
      request = body(values, schedule);
    } catch (problem) {
      return setFieldError('/job/payload', `Invalid JSON: ${problem.message}. Strings must be quoted, as in "hello".`);
    }
    setBusy(true);
    try {
      await change('PUT', `schedules/${encodeURIComponent(values.name)}`, request);
      await saved();
      close();
    } catch (problem) {
      setError(problem);
      setBusy(false);
    }
  };
  const shown = [];
  /** @type {(name: string, label: string, options?: Record<string, any>) => object} */
  const field = (name, label, { hint, pointer = `/${name}`, as = 'input', children, ...attributes } = {}) => {
    const detail = error?.errors
      .filter((one) => one.pointer === pointer)
      .map((one) => one.detail)
      .join(' ');
    shown.push(pointer);
    return html`
      <div class="field">
        <label for="field-${name}">${label}</label>
        <${as} id="field-${name}" value=${values[name]} aria-invalid=${detail ? 'true' : null} aria-describedby="hint-${name}"
          onInput=${(event) => setValues({ ...values, [name]: event.target.value })} ...${attributes}>${children}<//>
        <small id="hint-${name}">${detail ? html`<span class="alarm" role="alert">${detail}</span>` : hint}</small>
      </div>`;
  };
  const choice = (pairs) => pairs.map(([value, text]) => html`<option key=${value} value=${value}>${text}</option>`);
  const fields = html`
    ${field('name', 'Name', {
      required: true,
      readOnly: schedule !== null,
      hint: schedule ? 'The name cannot be changed.' : 'For example, nightly-report.',
    })}
    ${field('queue', 'Queue', { list: 'queues', hint: 'Created automatically if it does not exist.' })}
    ${field('type', 'Job type', { pointer: '/job/type', hint: 'Optional. For example, Report.' })}
    ${field('kind', 'Runs', {
      as: 'select',
      children: choice([
        ['cron', 'On a cron schedule'],
        ['every', 'At a fixed interval'],
      ]),
    })}
    ${
      values.kind === 'cron'
        ? html`
        ${field('cron', 'Cron expression', {
          placeholder: '0 3 * * *',
          hint: 'Minute, hour, day of month, month, day of week. For example, 0 3 * * * runs daily at 03:00.',
        })}
        ${field('timeZone', 'Time zone', {
          list: 'zones',
          hint: ownZone === values.timeZone ? 'Your local time zone.' : `Your local time zone is ${ownZone}.`,
        })}
        ${
          restrictsBothDays(values.cron) &&
          field('dayMatch', 'Day of month and day of week', {
            as: 'select',
            children: choice([
              ['either', 'Either must match'],
              ['both', 'Both must match'],
            ]),
          })
        }`
        : html`${field('seconds', 'Interval (seconds)', {
            type: 'number',
            step: 'any',
            pointer: '/everyMs',
            hint: `Runs every ${duration(values.seconds * 1000)}.`,
          })}`
    }
    ${field('missed', 'Runs missed during an outage', {
      as: 'select',
      children: choice([
        ['one', 'Run once'],
        ['all', 'Run all'],
        ['skip', 'Skip'],
      ]),
    })}
    ${field('overlap', 'If the previous job is unfinished', {
      as: 'select',
      children: choice([
        ['allow', 'Enqueue anyway'],
        ['skip', 'Skip this run'],
      ]),
    })}
    ${field('payload', 'Payload (JSON)', {
      as: 'textarea',
      rows: 4,
      spellcheck: false,
      pointer: '/job/payload',
      hint: 'Optional. Passed to the worker.',
    })}`;
  const isElsewhere = error && !(error.errors.length > 0 && error.errors.every((one) => shown.includes(one.pointer)));
  return html`
    <${Dialog} title=${schedule ? `Edit ${schedule.name}` : 'New schedule'} close=${close}>
      <form class="fields" onSubmit=${save}>
        ${fields}
        <datalist id="zones">${zones.map((zone) => html`<option key=${zone} value=${zone} />`)}</datalist>
        <datalist id="queues">${(now?.queues ?? []).map(
          (queue) => html`<option key=${queue.name}
          value=${queue.name} />`,
        )}</datalist>
        ${isElsewhere && html`<${Failure} error=${error} isForm />`}
        <div class="buttons"><button type="button" onClick=${close}>Cancel</button><button class="main"
          disabled=${busy}>Save</button></div>
      </form>
    <//>`;
}
