// The dialog that creates or edits a recurring schedule.
import { html, useState } from '../lib/preact.js';
import { useRepeatableChange } from '../api.js';
import { useAttempt } from '../form-dialog.js';
import { duration } from '../format.js';
import { Dialog, Failure } from '../parts.js';
import { saveSchedule } from './requests.js';
import { bodyOf, missedOf, restrictsBothDays, valuesOf, zoneOfValues } from './values.js';
import { isSupportedZone, ownZone, wallTimeInput, wallTimeOf } from './zones.js';

/**
 * @typedef {import('./requests.js').Schedule} Schedule
 * @typedef {import('./values.js').Values} Values
 * @typedef {(name: string, label: string, options?: Record<string, any>) => object} RenderField
 */

const kinds = { cron: 'On a cron schedule', every: 'At a fixed interval' };
const zones = ['UTC', ...Intl.supportedValuesOf('timeZone')];

/** @param {Record<string, string>} texts the text of each value */
const select = (texts) => ({
  as: 'select',
  children: Object.entries(texts).map(([value, text]) => html`<option key=${value} value=${value}>${text}</option>`),
});

/**
 * @param {object} props
 * @param {Schedule | null} props.schedule the schedule to edit, or null to create one
 * @param {boolean} props.isOld whether the cluster's version lacks the start, the end and monthly intervals
 * @param {(name: string) => Promise<unknown>} props.saved
 * @param {() => void} props.close
 */
export function ScheduleForm({ schedule, isOld, saved, close }) {
  const [values, setValues] = useState(() => valuesOf(schedule));
  const { error, busy, attempt } = useAttempt();
  const change = useRepeatableChange();
  const save = (event) => {
    event.preventDefault();
    return attempt(async () => {
      await saveSchedule(values.name, bodyOf(values, schedule), schedule, change);
      await saved(values.name);
      close();
    });
  };
  const errors = error?.errors ?? [];
  const shown = [];
  /** @type {RenderField} */
  const field = (name, label, { hint, pointer = `/${name}`, as = 'input', children, ...attributes } = {}) => {
    const detail = errors
      .filter((one) => one.pointer === pointer)
      .map((one) => one.detail)
      .join(' ');
    shown.push(pointer);
    return html`
      <div class="field" key=${name}>
        <label for="field-${name}">${label}</label>
        <${as} id="field-${name}" value=${values[name]} aria-invalid=${detail ? 'true' : null} aria-describedby="hint-${name}"
          onInput=${(event) => setValues({ ...values, [name]: event.target.value })} ...${attributes}>${children}<//>
        <small id="hint-${name}">${detail ? html`<span class="alarm" role="alert">${detail}</span>` : hint}</small>
      </div>`;
  };
  const fields = allFields(field, values, schedule, isOld);
  const isElsewhere = error && !(errors.length > 0 && errors.every((one) => shown.includes(one.pointer)));
  return html`
    <${Dialog} title=${schedule ? `Edit ${schedule.name}` : 'New schedule'} close=${close}>
      <form class="fields" onSubmit=${save}>
        ${fields}
        <datalist id="zones">${zones.map((zone) => html`<option key=${zone} value=${zone} />`)}</datalist>
        ${isElsewhere && html`<${Failure} error=${error} isForm />`}
        <div class="buttons"><button type="button" onClick=${close}>Cancel</button><button class="main"
          disabled=${busy}>Save</button></div>
      </form>
    <//>`;
}

/** @type {(field: RenderField, values: Values, schedule: Schedule | null, isOld: boolean) => object} */
const allFields = (field, values, schedule, isOld) => html`
  ${field('name', 'Name', {
    required: true,
    readOnly: schedule !== null,
    hint: schedule ? 'The name cannot be changed.' : 'For example, nightly-report.',
  })}
  ${field('queue', 'Queue', { list: 'queues', hint: 'Created automatically if it does not exist.' })}
  ${field('type', 'Job type', { pointer: '/job/type', hint: 'Optional. For example, Report.' })}
  ${field('kind', 'Runs', select({ ...kinds, ...(!isOld && { months: 'Monthly' }) }))}
  ${recurrenceFields(field, values)}
  ${
    isOld
      ? html`<small class="wide">A start, an end and a monthly interval need <code>raftqueue cluster upgrade</code>.</small>`
      : boundFields(field, values, schedule)
  }
  ${
    values.kind === 'cron' &&
    restrictsBothDays(values.cron) &&
    field('dayMatch', 'Day of month and day of week', select({ either: 'Either must match', both: 'Both must match' }))
  }
  ${field('missed', 'Runs missed during an outage', {
    ...select({ one: 'Run once', all: 'Run all', skip: 'Skip' }),
    value: missedOf(values),
  })}
  ${field('overlap', 'If the previous job is unfinished', select({ allow: 'Enqueue anyway', skip: 'Skip this run' }))}
  ${field('payload', 'Payload (JSON)', {
    as: 'textarea',
    rows: 4,
    spellcheck: false,
    pointer: '/job/payload',
    hint: 'Optional. Passed to the worker.',
  })}`;

/** @type {(field: RenderField, values: Values) => object[]} */
function recurrenceFields(field, { kind, seconds, timeZone }) {
  if (kind === 'every') {
    const hint = `Runs every ${duration(seconds * 1000)}.`;
    return [field('seconds', 'Interval (seconds)', { type: 'number', step: 'any', pointer: '/everyMs', hint })];
  }
  return [
    kind === 'cron'
      ? field('cron', 'Cron expression', {
          placeholder: '0 3 * * *',
          hint: 'Minute, hour, day of month, month, day of week. For example, 0 3 * * * runs daily at 03:00.',
        })
      : field('everyMonths', 'Interval (months)', { type: 'number', required: true, hint: 'For example, 12 runs once a year.' }),
    field('timeZone', 'Time zone', {
      list: 'zones',
      hint: ownZone === timeZone ? 'Your local time zone.' : `Your local time zone is ${ownZone}.`,
    }),
  ];
}

const startHints = {
  cron: 'Optional. Nothing runs before this time.',
  every: 'Optional. The interval counts from this time.',
  months: 'Sets the day and time of every run. A shorter month uses its last day.',
};

/** @type {(field: RenderField, values: Values, schedule: Schedule | null) => object} */
function boundFields(field, values, schedule) {
  const { kind, timeZone } = values;
  const zone = zoneOfValues(values);
  const time = (name, label, options) =>
    field(name, `${label} (${zone})`, {
      ...wallTimeInput,
      value: values[name] ?? (schedule?.[name] ? wallTimeOf(schedule[name], zone) : ''),
      ...options,
    });
  return html`
    <div class="fields wide">
      ${time('startAt', 'Start', { required: kind === 'months', hint: startHints[kind] })}
      ${time('endAt', 'End', { hint: 'Optional. Nothing runs at or after this time.' })}
      ${
        kind !== 'every' &&
        !isSupportedZone(timeZone) &&
        html`<small class="wide">This browser does not know the schedule's zone, so these times are in UTC.</small>`
      }
    </div>`;
}
