// Converts a schedule to the values of its form, and those to the body of a request.
import { FieldError, FormError, jsonOf } from '../form-dialog.js';
import { exact } from './requests.js';
import { instantOf, ownZone, zoneOf } from './zones.js';

/**
 * @typedef {import('./requests.js').Schedule} Schedule
 * @typedef {Record<string, any>} Values
 */

/**
 * The initial values. `startAt` and `endAt` are absent until the user types a wall time, because a wall time cannot represent
 * every stored instant: an hour repeats when the clocks go back.
 *
 * @type {(schedule: Schedule | null) => Values}
 */
export function valuesOf(schedule) {
  const payload = schedule?.job.payload;
  return {
    name: schedule?.name ?? '',
    kind: schedule?.everyMs ? 'every' : schedule?.everyMonths ? 'months' : 'cron',
    cron: schedule?.cron ?? '',
    timeZone: schedule?.timeZone ?? ownZone,
    dayMatch: schedule?.dayMatch ?? 'either',
    seconds: (schedule?.everyMs ?? 300_000) / 1000,
    everyMonths: schedule?.everyMonths ?? 1,
    queue: schedule?.queue ?? '',
    type: schedule?.job.type ?? '',
    payload: payload === undefined ? '' : JSON.stringify(payload, null, 2),
    missed: schedule?.missed,
    overlap: schedule?.overlap ?? 'allow',
  };
}

/** @param {Values} values */
export const missedOf = ({ missed, kind }) => missed ?? (kind === 'months' ? 'all' : 'one');

/** @param {Values} values */
export const zoneOfValues = ({ kind, timeZone }) => zoneOf(kind === 'every' ? {} : { timeZone });

/**
 * Returns whether `dayMatch` has an effect on a cron expression.
 *
 * @param {string} cron
 */
export function restrictsBothDays(cron) {
  const fields = cron.trim().split(/\s+/);
  return fields.length >= 5 && [fields.at(-3), fields.at(-1)].every((field) => !/^[*?]/.test(field));
}

/** @type {<T>(pointer: string, read: () => T) => T} */
function atField(pointer, read) {
  try {
    return read();
  } catch (error) {
    throw error instanceof FormError ? new FieldError(pointer, error.message) : error;
  }
}

/**
 * Builds the request body. Job properties that the form does not show, such as tags, are preserved.
 *
 * @type {(values: Values, schedule: Schedule | null) => object}
 */
export function bodyOf(values, schedule) {
  const { kind, cron, timeZone, queue, overlap } = values;
  const { payload: _, ...job } = schedule?.job ?? {};
  job.type = values.type || undefined;
  if (values.payload.trim()) job.payload = atField('/job/payload', () => JSON.parse(jsonOf(values.payload), exact));
  const when = {
    cron: { cron, timeZone, dayMatch: values.dayMatch === 'both' ? 'both' : undefined },
    every: { everyMs: Math.round(values.seconds * 1000) },
    months: { everyMonths: Number(values.everyMonths), timeZone },
  }[kind];
  const [startAt, endAt] = ['startAt', 'endAt'].map((name) => {
    if (!(name in values)) return schedule?.[name];
    return values[name] ? atField(`/${name}`, () => instantOf(values[name], zoneOfValues(values))) : undefined;
  });
  return { ...when, startAt, endAt, queue, job, missed: missedOf(values), overlap };
}
