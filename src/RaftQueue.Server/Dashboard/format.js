// Formats numbers, times and durations for display.
import { hangfireAttempt } from './views/hangfire.js';

const grouped = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat(undefined, { notation: 'compact', maximumFractionDigits: 1 });
const precise = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 2 });

/** Formats a count as 12,345, or in compact form, such as 1.2M, if it has seven or more digits. */
export const count = (value) => (value < 1_000_000 ? grouped : short).format(value);

export const rate = (value) => (value < 10 ? precise : grouped).format(value);

/** Formats a count with its noun. For example, `plural(1, 'job')` returns "1 job". */
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? '' : 's'}`;

/** Joins words into a list, such as "dead, cancelled and blocked". */
export const list = (words, last = 'and') => [words.slice(0, -1).join(', '), words.at(-1)].filter(Boolean).join(` ${last} `);

/**
 * Abbreviates a job ID to seven of its characters, such as "#k3f9a20". They hold the low 31 bits of the job's sequence number
 * (see JobId.cs), whereas many jobs share the beginning or the end of their IDs.
 */
export const shortId = (id) => `#${id.slice(7, 14)}`;

/** Abbreviates the job ID in the error of a job that ended because of a dependency. */
const withShortId = (error) => error.replace(/(?<=^dependency )[0-9a-v]{26}\b/, shortId);

export const withoutTerminalCodes = (text) => text.replace(/\u001b\[[0-9;?]*[A-Za-z]/g, '');

export const capital = (word) => word[0].toUpperCase() + word.slice(1);

/** @type {[unit: string, ms: number][]} */
const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
];

/** Formats a duration with at most two units, such as "2 d 4 h", "3 min 20 s", "1.5 s" or "450 ms". */
export function duration(ms) {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 10_000) return `${precise.format(ms / 1000)} s`;
  const first = units.findIndex(([, size]) => ms >= size);
  const [unit, size] = units[first];
  const [next, nextSize] = units[first + 1] ?? [];
  const rest = next ? Math.floor((ms % size) / nextSize) : 0;
  return `${Math.floor(ms / size)} ${unit}${rest && ms < 10 * size ? ` ${rest} ${next}` : ''}`;
}

/**
 * Formats a time as "in 5 min" or "20 s ago". Times more than a minute away are truncated to whole minutes, so that a list of
 * older times does not change every second.
 */
export function relative(time, now = Date.now()) {
  const exact = new Date(time).getTime() - now;
  const step = Math.abs(exact) < 60_000 ? 1000 : 60_000;
  const ms = Math.trunc(exact / step) * step;
  if (ms === 0) return 'now';
  return ms > 0 ? `in ${duration(ms)}` : `${duration(-ms)} ago`;
}

/** Formats a date and time to the second, in the given time zone or else the browser's. */
export const dateTime = (time, timeZone) =>
  new Date(time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium', timeZone });

/** Formats a time as "23:00", in the given time zone or else the browser's. */
export const timeOfDay = (time, timeZone) => new Date(time).toLocaleTimeString(undefined, { timeStyle: 'short', timeZone });

/** Formats two times as, for example, "Tue 02:15–02:30". */
export const timeRange = (from, to) =>
  new Intl.DateTimeFormat(undefined, { weekday: 'short', hour: 'numeric', minute: '2-digit' }).formatRange(
    new Date(from),
    new Date(to),
  );

/** Formats a share between 0 and 1. A small share is not rounded to zero. */
export const percent = (share) => `${rate(100 * share)}%`;

const causePrefix = ' ---> ';
const endOfCauses = /^ +--- End of inner|^ ---> System\.(?:Net\.Sockets\.Socket|ComponentModel\.Win32|Timeout)Exception/;
const anyOf = (...patterns) => new RegExp(patterns.map(({ source }) => source).join('|'));
const stackFrame = anyOf(
  /^\s+at\s|^\s--->\s|^\s+from\s.+:\d+:in\s|^\S+:\d+:in\s[`'][^']*'$|^\s+File\s".+",\sline\s\d+/,
  /^goroutine\s\d+\s|^in\s\S+\.go:\d+|^(PHP\s)?Stack\strace:$|^#0\s|^stack\sbacktrace:$|^note:\srun\swith\s/,
);
const exceptionStart = anyOf(
  /^([\w.:\\]*(Error|Exception)\b|\w+((::|\.|\\)\w+)+:\s|panic:\s|Unhandled\sexception|(PHP\s)?Fatal\serror)/,
  /^Step\s".*"\sfailed/,
);

/**
 * Returns the exception that ends a Python traceback, begins the text or precedes a stack, or the last line, because an error can
 * also be the end of a command's standard error. Must match ErrorHeadline.cs.
 */
function outerLine(error) {
  const lines = error
    .split('\n')
    .map((line) => line.trimEnd())
    .filter(Boolean);
  const traceback = lines.lastIndexOf('Traceback (most recent call last):');
  if (traceback >= 0) return (lines.slice(traceback + 1).find((line) => /^\S/.test(line)) ?? lines.at(-1)).trim();
  if (exceptionStart.test(lines[0] ?? '')) return lines[0];
  const stack = lines.findIndex((line) => stackFrame.test(line));
  if (stack <= 0) return lines.at(-1)?.trim() ?? '';
  return (lines.slice(0, stack).findLast((line) => exceptionStart.test(line)) ?? lines[stack - 1]).trim();
}

/** Returns the most informative line of an error, which is the innermost exception in .NET. Must match DeadReasons.cs. */
export function headline(error) {
  const lines = error.trim().split('\n');
  const end = lines.findIndex((line) => endOfCauses.test(line));
  const cause = lines.slice(0, end < 0 ? lines.length : end).findLast((line) => line.startsWith(causePrefix));
  return cause?.slice(causePrefix.length).trim() ?? outerLine(error);
}

/** Returns the headline, preceded by the outer .NET exception if there is one, because that says what the job was doing. */
export function errorSummary(error) {
  const [outer, cause] = [outerLine(error), headline(error)];
  return outer === cause ? [withShortId(cause)] : [outer, `Caused by ${cause}`];
}

/** Must match DeadReasons.cs. The only group matches a status code, which has a label before it or a reason phrase after it. */
const idsAndNumbers = new RegExp(
  '(\\b(?:HTTP(?:/[0-9.]+| ?Error)?|(?:status|response|error)[ _]?code|status|indicate success)[ :="\']{1,4}' +
    '[1-5][0-9]{2}\\b(?![.,/-][0-9])' +
    '|\\b[45][0-9]{2}(?=:? \\(?(?:Bad Request|Unauthorized|Payment Required|Forbidden|Method Not Allowed|Conflict' +
    '|Unprocessable|Too Many Requests|Internal Server|Bad Gateway|Service Unavailable|Gateway Time' +
    '|(?:Client|Server) Error))|\\b404(?=:? \\(?Not Found)|\\b410(?=:? \\(?Gone))' +
    '|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\\b(?=\\w{12})(?:[a-z_]*[0-9]){3}\\w*' +
    '|#?[0-9]+(?:[.,][0-9]+)*',
  'gi',
);

/** Replaces the IDs and numbers in an error, except status codes, with #, as the cluster does for failure reasons. */
export const withoutIds = (error) => error.replace(idsAndNumbers, (_, statusCode) => statusCode ?? '#');

/** Returns a text such as "3 of 25", or "3 (limit: 25 without progress)" if progress has reset the job's failures. */
export function attemptOfLimit(job) {
  const { state, attempt, maxAttempts, failures } = job;
  const counted = failures < maxAttempts && ['leased', 'succeeded', 'cancelled'].includes(state) ? failures + 1 : failures;
  const limit = attempt > counted ? `(limit: ${maxAttempts} without progress)` : `of ${maxAttempts}`;
  return hangfireAttempt(job) ?? `${attempt} ${limit}`;
}
