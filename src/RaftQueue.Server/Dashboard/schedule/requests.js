// Reads and saves schedules. A save never replaces a schedule that the user has not seen, and never restores a deleted one.
import { changeOnce, get } from '../api.js';
import { FieldError, FormError } from '../form-dialog.js';

/** @typedef {{ name: string, job: Record<string, any>, everyMs: number | undefined, [field: string]: any }} Schedule */

/**
 * A reviver for JSON.parse that preserves numbers that JavaScript would alter, such as 12345678901234567890 or 1.0, so that they
 * are sent back exactly as they were written.
 */
export const exact = (_, value, context) =>
  typeof value === 'number' && context && JSON.rawJSON && String(value) !== context.source ? JSON.rawJSON(context.source) : value;

/** @param {string} path */
export const readExactly = (path) => get(path, (text) => JSON.parse(text, exact));

/** @param {string} name */
export const pathOf = (name) => `schedules/${encodeURIComponent(name)}`;

/** @param {string} [etag] */
export const ifMatch = (etag) => etag && { 'If-Match': `"${etag}"` };

/** @type {(name: string) => Promise<Schedule | null>} */
const find = (name) =>
  readExactly(pathOf(name)).catch((error) => {
    if (error.code !== 'schedule_not_found') throw error;
    return null;
  });

/** @param {Schedule} schedule */
const definitionOf = ({ paused: _1, nextRuns: _2, lastJob: _3, lastError: _4, etag: _5, ...definition }) =>
  JSON.stringify(definition);

/** @type {(opened: Schedule | null, current: Schedule | null) => FormError} */
function conflict(opened, current) {
  if (!opened) return new FieldError('/name', 'A schedule with this name already exists.');
  return new FormError(
    current
      ? 'Nothing was saved, because this schedule was changed after you opened the form. Open it again to see the change.'
      : 'Nothing was saved, because this schedule was deleted after you opened the form.',
  );
}

/**
 * @param {string} name
 * @param {object} body
 * @param {Schedule | null} opened the schedule as it was when the form was opened, or null to create one
 * @param {import('../api.js').RepeatableChange} change
 */
export async function saveSchedule(name, body, opened, change) {
  const condition = opened ? ifMatch(opened.etag) : { 'If-None-Match': '*' };
  try {
    if (condition) return await change('PUT', pathOf(name), body, condition);
  } catch (error) {
    if (error.code === 'version_mismatch') throw conflict(opened, opened && (await find(name)));
    if (error.code !== 'upgrade_required') throw error;
  }
  // Cluster version 4 has no conditions. A read misses only a change that is made between these two requests.
  const current = await find(name);
  if ((current && definitionOf(current)) !== (opened && definitionOf(opened))) throw conflict(opened, current);
  return await changeOnce('PUT', pathOf(name), body);
}
