// A job's log by attempt, and the notice for a job that workers release instead of running it.
import { html, useEffect, useMemo, useRef } from './lib/preact.js';
import { useLive } from './api.js';
import { dateTime, plural, withoutTerminalCodes } from './format.js';
import { parseStepLine } from './history/step-lines.js';
import { Failure } from './parts.js';
import { endedInReceive, endedInSleep } from './resume/sleep.js';

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });
const severities = { warn: 'warning', warning: 'warning', error: 'error', critical: 'error', fatal: 'error' };

/** Splits the lines by attempt. A retry or a reschedule reuses the numbers, so such attempts are separated by their starts. */
function byAttempt(lines, job) {
  const restarts = job.attempts.filter(
    (attempt, index) => job.runs > 0 || job.attempts.slice(0, index).some((earlier) => earlier.attempt === attempt.attempt),
  );
  const groups = [];
  for (const line of lines) {
    const previous = groups.at(-1)?.at(-1);
    const isNew =
      previous?.attempt !== line.attempt ||
      restarts.some(({ attempt, startedAt }) => attempt === line.attempt && previous.at < startedAt && startedAt <= line.at);
    if (isNew) groups.push([line]);
    else groups.at(-1).push(line);
  }
  return groups;
}

/** Polls the log of a job. `data` is null if the job has not run or the token may not read payloads. */
export function useJobLog(job, path) {
  const mayHaveLog = !job.payloadHidden && job.attempts.length > 0;
  const { data, error, refresh } = useLive(mayHaveLog ? `${path}/logs` : null, 60_000);
  const shownVersion = useRef(job.version);
  useEffect(() => {
    // Every call that adds lines also increments the job's version, which the job view polls.
    if (shownVersion.current !== job.version) refresh();
    shownVersion.current = job.version;
  }, [job.version]);
  return error?.code === 'job_not_found' ? { data: null, error: null } : { data, error };
}

/** The log card, without the lines that the timeline shows. It is omitted if there is nothing else to show. */
export function JobLog({ job, log: { data, error } }) {
  const lines = useMemo(() => data?.logs.filter((line) => !parseStepLine(line)) ?? [], [data]);
  if (!error && lines.length === 0 && !data?.dropped) return null;
  return html`
    <section class="card">
      <h2>Log <small>${job.state === 'leased' ? 'live, oldest first' : 'oldest first'}</small></h2>
      <${Failure} error=${error} />
      ${data?.dropped > 0 && html`<p class="quiet">${plural(data.dropped, 'earlier line')} did not fit in the log.</p>`}
      ${lines.length > 0 && html`<${Lines} lines=${lines} job=${job} />`}
    </section>`;
}

/** Shows the end of the log and follows new lines, unless the user has scrolled up. */
function Lines({ lines, job }) {
  const box = useRef();
  const isFollowing = useRef(true);
  useEffect(() => {
    if (isFollowing.current) box.current.scrollTop = box.current.scrollHeight;
  }, [lines]);
  const onScroll = ({ target }) => {
    isFollowing.current = target.scrollHeight - target.scrollTop - target.clientHeight < 24;
  };
  const groups = useMemo(
    () =>
      byAttempt(lines, job).map(
        (group) => html`
    <section>
      <h3>Attempt ${group[0].attempt} <small>${dateTime(group[0].at)}</small></h3>
      ${group.map(
        ({ at, level, message }) => html`
        <div class="log-line" data-severity=${severities[level.toLowerCase()]}>
          <time datetime=${at} title=${at}>${clock.format(new Date(at))}</time>
          <span>${level !== 'info' && html`<b>${level} </b>`}${withoutTerminalCodes(message)}</span>
        </div>`,
      )}
    </section>`,
      ),
    [lines],
  );
  return html`<div class="job-log" role="region" aria-label="Log" tabindex="0" ref=${box} onScroll=${onScroll}>${groups}</div>`;
}

/** Explains why a waiting job has not run, if the worker that leased it last gave a reason for releasing it. */
export function ReleaseNotice({ job }) {
  const last = job.attempts.findLast(({ outcome }) => outcome !== 'running');
  if (job.finishedAt || job.state === 'leased' || !last?.reason || endedInSleep(last) || endedInReceive(last)) return null;
  return html`<p class="notice" role="status">This job was released ${plural(last.count, 'time')}. ${last.reason}</p>`;
}
