// Converts between instants and the wall times of a time zone, as a datetime-local input holds them. It uses Intl, because some
// browsers lack Temporal.
import { FormError } from '../form-dialog.js';

const dayMs = 86_400_000;

export const ownZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The attributes of an input for a wall time. Without a maximum, it would accept years of six digits. */
export const wallTimeInput = { type: 'datetime-local', step: 'any', max: '9999-12-31T23:59' };

/**
 * Returns whether the browser supports a time zone. Browsers do not support Windows names, and can lack a recent IANA name.
 *
 * @param {string} timeZone
 */
export function isSupportedZone(timeZone) {
  try {
    Intl.DateTimeFormat(undefined, { timeZone });
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/**
 * The zone in which a schedule's times are shown and typed: its own, the browser's if it has none, and UTC if the browser does
 * not support it.
 *
 * @param {Record<string, any>} schedule
 */
export const zoneOf = ({ timeZone = ownZone }) => (isSupportedZone(timeZone) ? timeZone : 'UTC');

/** @type {(ms: number, timeZone: string) => number} */
function offsetMs(ms, timeZone) {
  const text = Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' }).format(ms);
  const [, sign = '+', hours = 0, minutes = 0, seconds = 0] = /GMT(?:([+-])(\d+):(\d+)(?::(\d+))?)?/.exec(text);
  return Number(`${sign}1000`) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
}

/**
 * Returns a wall time such as 2027-01-31T09:00. It has seconds and milliseconds only if they are not zero.
 *
 * @type {(time: string | number, timeZone: string) => string}
 */
export function wallTimeOf(time, timeZone) {
  const ms = new Date(time).getTime();
  return new Date(ms + offsetMs(ms, timeZone)).toISOString().replace(/(:00\.000|\.000)?Z$/, '');
}

/**
 * Returns the first instant that has a wall time. A time that the clocks skip is rejected, because any substitute would move
 * every run of a monthly schedule.
 *
 * @type {(wallTime: string, timeZone: string) => string}
 */
export function instantOf(wallTime, timeZone) {
  const wallMs = Date.parse(`${wallTime}Z`);
  const instant = [wallMs - dayMs, wallMs + dayMs]
    .map((near) => wallMs - offsetMs(near, timeZone))
    .find((ms) => ms + offsetMs(ms, timeZone) === wallMs);
  if (instant === undefined)
    throw new FormError(`${wallTime.replace('T', ' ')} does not exist in ${timeZone}, because the clocks skip it.`);
  return new Date(instant).toISOString();
}
