// Presents the jobs of the Hangfire package as method calls, like the command line's HangfireJobs.cs. Names and arguments come
// only from the payload, so they are hidden with it.
import { html } from '../lib/preact.js';

const schedulePrefix = 'hangfire:';
const neverMs = 36_500 * 86_400_000;

/** Matches a JSON string, which a preview may cut off, or any other character except whitespace. */
const tokens = /"(?:[^"\\]|\\.)*"?|\S/g;
const head = /^\s*\{\s*(?:"displayName"\s*:\s*("(?:[^"\\]|\\.)*")\s*,\s*)?"method"\s*:\s*"([^"]*)"\s*,\s*"arguments"\s*:\s*\[/;

/** The attempts that Hangfire allows, or undefined for any other job. Its `maxAttempts` only ends a crash loop. */
const attemptsOf = (job) => job.tags?.map((tag) => /^hangfire:attempts:(\d+)$/.exec(tag)?.[1]).find(Boolean);

/** Returns a text such as "2 of 3". Crashes and custom filters can add attempts, and the limit is then unknown. */
export function hangfireAttempt(job) {
  const limit = attemptsOf(job);
  const needed = job.finishedAt || job.state === 'leased' ? job.attempt : job.attempt + 1;
  return limit && (needed > Number(limit) ? `${job.attempt}` : `${job.attempt} of ${limit}`);
}

/** Returns the `name` and `call` in a payload or its preview. The JSON is processed as text, so that numbers stay exact. */
export function describeCall(job, payload = job.payloadPreview ?? job.payload) {
  const found = attemptsOf(job) && head.exec(payload ?? '');
  if (!found) return null;
  const name = found[1] && JSON.parse(found[1]);
  let call = `${found[2]}(`;
  let depth = 0;
  for (const [token] of payload.slice(found[0].length).matchAll(tokens)) {
    if (token === '[') depth++;
    if (token === ']' && depth-- === 0) return { name, call: `${call})` };
    call += token === ',' || token === ':' ? `${token} ` : token;
  }
  return { name, call: `${call}…` };
}

/** The lines that identify a Hangfire job in a list, or null for any other job. */
export function callLines(job, payload) {
  const { name, call } = describeCall(job, payload) ?? {};
  if (!call) return null;
  return html`${name && html`<span class="clip" title=${name}>${name}</span>`}<code class="clip quiet">${call}</code>`;
}

export function HangfireCall({ job }) {
  const call = describeCall(job)?.call;
  if (!call) return null;
  return html`
    <section class="card"><h2>Call <small>${job.type}</small></h2><pre tabindex="0" aria-label="Call">${call}</pre></section>`;
}

/** Whether a schedule represents `Cron.Never()`, which is stored as the longest interval. */
export const isManual = ({ name, everyMs }) => name.startsWith(schedulePrefix) && everyMs === neverMs;

/** The id of a recurring job, which its schedule's name may abbreviate, or else the name. */
export function titleOf({ name, job }) {
  const id = name.startsWith(schedulePrefix) && job?.payload?.recurring?.id;
  return typeof id === 'string' ? id : name;
}
