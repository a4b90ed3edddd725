// Parses the log lines that the client libraries write for steps, sleeps and waits, and places them on the job's time axis.
import { duration } from '../format.js';
import { stringPattern } from '../json.js';
import { currentSleepOf } from '../resume/sleep.js';

/** Must match JobLimits.cs. */
const retainedAttempts = 10;

const [namePart, msPart, errorPart] = [`(?<name>${stringPattern})`, '(?<ms>\\d{1,15}) ms', '(?:: (?<error>.*))?'];
const formats = [
  `(?<subject>Step) ${namePart} (?<event>succeeded|failed|failed permanently) after ${msPart}${errorPart}`,
  `(?<subject>Sleep) ${namePart} (?<event>started) for ${msPart}`,
  `(?<subject>Wait) ${namePart} (?<event>started|ended)${errorPart}`,
].map((format) => new RegExp(`^${format}$`, 's'));

/** Returns the parts of a log line, or null if it does not describe a step, a sleep or a wait. */
export function parseStepLine({ level, message, attempt, at }) {
  const match = level === 'step' && formats.map((format) => format.exec(message)).find(Boolean);
  if (!match) return null;
  const { subject, name, event, ms = 0, error } = match.groups;
  const to = Date.parse(at);
  const from = subject === 'Step' ? to - Number(ms) : to;
  return { subject, name: JSON.parse(name), event, ms: Number(ms), error, attempt, from, to };
}

/** Returns when the job's attempts with this number ran, or the job's lifetime if some of them may have been forgotten. */
function periodOf(job, number, now) {
  const attempts = job.attempts.filter(({ attempt }) => attempt === number);
  const isKnown = attempts.length > 0 && job.runs === 0 && job.attempts.length < retainedAttempts;
  const times = isKnown
    ? [attempts[0].startedAt, attempts.at(-1).endedAt]
    : [job.createdAt, job.attempts[0]?.startedAt, job.attempts.at(-1)?.endedAt];
  const values = times.map((time) => (time ? Date.parse(time) : now));
  return { start: Math.min(...values), end: Math.max(...values) };
}

/**
 * Lines have the worker's time, and attempts the cluster's. The lines of each run are therefore moved together, just far enough
 * to lie within their attempt and after the previous run.
 */
function alignClocks(lines, job, now) {
  const runs = [];
  for (const [index, line] of lines.entries()) {
    const previous = lines[index - 1];
    if (previous?.attempt !== line.attempt || previous.event === 'started') runs.push([]);
    runs.at(-1).push(line);
  }
  let previousEnd = -Infinity;
  return runs.flatMap((run) => {
    const { start, end } = periodOf(job, run[0].attempt, now);
    const forward = Math.max(0, previousEnd - run[0].to, ...run.map(({ from }) => start - from));
    const shift = Math.min(forward, ...run.map(({ to }) => end - to));
    previousEnd = run.at(-1).to + shift;
    return run.map((line) => ({ ...line, from: line.from + shift, to: line.to + shift }));
  });
}

/** Joins the two lines of each wait, and drops the lines that a worker repeated after a crash. A repeated step did run twice. */
function joinLines(lines) {
  const entries = [];
  const waits = new Map();
  for (const line of lines) {
    const { subject, name, event } = line;
    const last = entries.at(-1);
    const isSameSleep = subject === 'Sleep' && last?.subject === subject && last.name === name;
    if (isSameSleep && (line.attempt > last.attempt || line.from < last.from + last.ms)) entries.pop();
    const wait = subject === 'Wait' && waits.get(name);
    if (wait && event === 'ended') wait.ending ??= line;
    else if (!wait || wait.ending) {
      entries.push({ ...line, ending: event === 'ended' ? line : undefined });
      if (subject === 'Wait') waits.set(name, entries.at(-1));
    }
  }
  return entries;
}

const describeStep = ({ event, ms }) => ({
  kind: { succeeded: 'succeeded', failed: 'warning' }[event] ?? 'failed',
  text: `${event} after ${duration(ms)}`,
});

const isAborted = (job) => job.state === 'dead' || job.state === 'cancelled';

function describeAbort(job, from) {
  const to = Date.parse(job.finishedAt);
  return { kind: 'idle', to, text: `job ${job.state === 'dead' ? 'died' : 'cancelled'} after ${duration(to - from)}` };
}

function describeSleep({ name, from, ms }, next, job, now) {
  const current = next ? null : currentSleepOf(job);
  if (current?.name === name) {
    const start = current.end - ms;
    const text = `sleeping, ${duration(Math.min(ms, now - start))} of ${duration(ms)}`;
    return { kind: 'idle', from: start, to: current.end, text };
  }
  if (!next && isAborted(job) && Date.parse(job.finishedAt) < from + ms) return describeAbort(job, from);
  return { kind: 'idle', to: from + ms, text: `sleep of ${duration(ms)}` };
}

function describeWait({ event, from, ending }, next, job, now) {
  if (ending) {
    const text = event === 'ended' ? 'wait ended, start not logged' : `waited ${duration(ending.to - from)}`;
    return { kind: ending.error ? 'warning' : 'wait', to: ending.to, error: ending.error, text };
  }
  if (!next && isAborted(job)) return describeAbort(job, from);
  if (!next && !job.finishedAt) return { kind: 'wait', to: now, text: `waiting for ${duration(now - from)}` };
  const to = next?.from ?? Date.parse(job.finishedAt);
  return { kind: 'wait', to, text: `waited at most ${duration(to - from)}` };
}

/**
 * Returns the steps, sleeps and waits in the order of the log, which does not depend on clocks. A key remains the same when
 * earlier lines are dropped.
 *
 * @returns {{ key: number, name: string, kind: string, text: string, error?: string, from: number, to: number }[]}
 */
export function stepsOf({ logs, dropped = 0 }, job, now) {
  const lines = logs.map((line, index) => ({ key: dropped + index, ...parseStepLine(line) })).filter((line) => line.subject);
  const entries = joinLines(alignClocks(lines, job, now));
  return entries.map((entry, index) => {
    if (entry.subject === 'Step') return { ...entry, ...describeStep(entry) };
    // A step that began earlier, such as the loser of a race, does not show that the job has resumed.
    const next = entries.slice(index + 1).find((later) => later.subject !== 'Step' || later.from >= entry.from);
    return { ...entry, ...(entry.subject === 'Sleep' ? describeSleep : describeWait)(entry, next, job, now) };
  });
}
