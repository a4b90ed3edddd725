// The job details view: the payload, the attempt history and the available actions.
import { html, useMemo, useState } from '../lib/preact.js';
import { change, get, useLive } from '../api.js';
import { to } from '../address.js';
import { JobNotices } from '../attention.js';
import { CancelTree, mayHaveTree } from '../flow/cancel-tree.js';
import { FlowSummary, JobLinks, relativesOf, useFlowOfJob } from '../flow/parts.js';
import { attemptOfLimit, count, dateTime, duration, errorSummary, headline, plural, shortId } from '../format.js';
import { Explanation } from '../history/lost-jobs.js';
import { Timeline } from '../history/timeline.js';
import { JobLog, ReleaseNotice, useJobLog } from '../job-log.js';
import { parseJob, pretty } from '../json.js';
import { Operation } from '../operation.js';
import { Action, Copyable, Failure, Heading, State, Time, deadReasons, breakable } from '../parts.js';
import { PayloadForm } from '../payload-form.js';
import { ExternalButtons } from '../resume/external.js';
import { AwaitedMessage, changeWithMessages, MessageChoice, Messages, useMessages } from '../resume/messages.js';
import { CurrentSleep, earlyRunQuestion } from '../resume/sleep.js';
import { ResumeState } from '../resume/state.js';
import { CurrentWait, openWaitOf } from '../resume/waits.js';
import { isAccessible, may, mayEdit } from '../session.js';
import { isRejected } from '../job-lists.js';
import { WhyWaiting } from '../waiting.js';
import { CeleryTask } from './celery-task.js';
import { HangfireCall, describeCall } from './hangfire.js';
import { LimitsOfJob } from './named-limits.js';

const readJob = (path) => get(path, parseJob);

export function Job({ id }) {
  const path = `jobs/${encodeURIComponent(id)}`;
  const { data: job, error, refresh } = useLive(path, 1000, readJob);
  const flow = useFlowOfJob(id, job?.state);
  const [editedState, setEditedState] = useState(null);
  const [operation, setOperation] = useState(null);
  const isEditing = editedState !== null;
  if (!job) return html`<${Heading} title="Job" /><${Failure} error=${error} />`;
  const close = async () => {
    await refresh();
    setEditedState(null);
  };
  const mayComplete = job.external && (may('complete') || may('operate'));
  const edit =
    mayEdit() &&
    job.state !== 'leased' &&
    !job.movedTo &&
    html`<button type="button"
      onClick=${() => setEditedState(job.state)}>${job.state === 'dead' ? 'Edit and retry' : 'Edit'}</button>`;
  // A dead job's payload follows its error. It does not move during an edit, which would discard the form's content.
  const isDead = (editedState ?? job.state) === 'dead';
  const payload = html`
    <${HangfireCall} job=${job} />
    <${CeleryTask} payload=${job.payload} />
    ${
      job.payloadHidden
        ? html`<${HiddenPayload} />`
        : job.payloadBase64 !== undefined
          ? html`<${Bytes} job=${job} />`
          : isEditing
            ? html`<${PayloadForm} job=${job} path=${path} refresh=${refresh} close=${close} />`
            : html`<${Content} title="Payload" json=${job.payload}>${edit}<//>`
    }`;
  return html`
    <${Heading} title=${describeCall(job)?.name || (job.type ?? 'Job')}>
      ${mayComplete && html`<${ExternalButtons} key=${job.id} job=${job} path=${path} refresh=${refresh} />`}
      ${may('operate') && !error && !isEditing && html`<${Buttons} job=${job} path=${path} refresh=${refresh} />`}
      ${may('operate') && !error && mayHaveTree(job, flow.data) && html`<${CancelTree} id=${job.id} started=${setOperation} />`}
    <//>
    ${
      operation &&
      html`<${Operation} key=${operation} id=${operation} done="cancelled" finished=${refresh}
      close=${() => setOperation(null)} />`
    }
    <${Failure} error=${error} />
    <${ReleaseNotice} job=${job} />
    <${JobNotices} job=${job} />
    <${LastFailure} job=${job} />
    ${isDead && payload}
    <${CurrentWait} job=${job} flow=${flow.data} />
    <${CurrentSleep} job=${job} />
    <${AwaitedMessage} job=${job} />
    <${FlowSummary} job=${job} flow=${flow} refresh=${refresh} />
    <${TimelineAndLog} key=${job.id} job=${job} path=${path} />
    <div class="columns">
      <${Facts} job=${job} flow=${flow.data} />
      <div>
        ${!isDead && payload}
        <${Messages} path=${path} />
        <${ResumeState} job=${job} path=${path} refresh=${refresh} />
        ${job.progress && html`<${Content} title="Progress" json=${job.progress} />`}
        ${job.result && job.result !== '""' && html`<${Content} title="Result" json=${job.result} />`}
        <${Attempts} job=${job} />
      </div>
    </div>`;
}

function TimelineAndLog({ job, path }) {
  const log = useJobLog(job, path);
  return html`<${Timeline} job=${job} log=${log.data} /><${JobLog} job=${job} log=${log} />`;
}

/** Whether the job's last attempt failed and the next one has not started. A manual retry resets the attempt count. */
const awaitsRetry = (job) => !job.finishedAt && job.attempt > 0 && ['failed', 'expired'].includes(job.attempts.at(-1)?.outcome);

function LastFailure({ job }) {
  const isDead = job.state === 'dead';
  if (!job.error || !(isDead || awaitsRetry(job))) return null;
  const title = isDead ? 'Failure reason' : 'Last failure';
  const next = job.state === 'scheduled' && html`, next attempt <${Time} at=${job.runAt} />`;
  return html`
    <section class="card last-failure">
      <h2>${title} ${!isDead && html`<small>attempt ${attemptOfLimit(job)}${next}</small>`}</h2>
      ${errorSummary(job.error).map((line) => html`<div><strong class="error">${breakable(line)}</strong></div>`)}
      <${Explanation} error=${job.error} />
      ${job.error.trim().includes('\n') && html`<${ErrorText} error=${job.error} label=${title} />`}
    </section>`;
}

const pythonChainLink = /\n\n(?:The above exception was the direct cause|During handling of the above exception).*:\n\n/;

const libraryFrames = /\n +at (?:RaftQueue\.(?:Client|Extensions|Hangfire)\.|.*node_modules[\\/]raftqueue[\\/]).*/g;

/** Python prints the causes of an exception first. They are usually inside libraries, and would hide the handler's frames. */
function ErrorText({ error, label }) {
  const whole = error.trim();
  const parts = whole.split(pythonChainLink);
  const causes = parts.length - 1;
  const shown = parts.at(-1).replace(libraryFrames, '');
  const summary = causes > 0 ? `Full traceback, with ${plural(causes, 'earlier exception')}` : 'Full stack trace';
  return html`
    <pre tabindex="0" aria-label=${label}>${shown}</pre>
    ${
      shown !== whole &&
      html`<details class="causes">
        <summary>${summary}</summary>
        <pre tabindex="0" aria-label=${`${label} with its causes`}>${whole}</pre>
      </details>`
    }`;
}

function effectOfCancel(job) {
  if (job.state === 'leased') return 'The worker will be signaled to stop, but may still finish the job.';
  if (job.holdsGroup) return 'The later jobs of its group will run without it.';
  return `The job will not ${job.external ? 'accept its event' : 'run'} unless you retry it.`;
}

function Buttons({ job, path, refresh }) {
  const act = (method, where, body) => async () => {
    await change(method, where, body);
    await refresh();
  };
  const messageCount = useMessages(path).data?.length ?? 0;
  const [choice, setChoice] = useState('');
  const retry = act('POST', `${path}/retry`);
  const cancel = {
    title: 'Cancel this job?',
    text: effectOfCancel(job),
    yes: 'Cancel job',
  };
  const force = {
    title: 'End this lease now?',
    text: 'The job will be cancelled and its permits, group and unique key freed, although its worker may still be running it.',
    yes: 'End lease',
  };
  const again = {
    title: 'Run this job again?',
    text: job.external
      ? 'The job has already succeeded. It will wait for another event.'
      : 'The job has already succeeded. Its side effects will be repeated.',
    details: html`<${MessageChoice} count=${messageCount} choice=${choice} setChoice=${setChoice} />`,
    isIncomplete: messageCount > 0 && !choice,
    dismissed: () => setChoice(''),
    yes: 'Run again',
  };
  const runAgain = async () => {
    setChoice('');
    await changeWithMessages('POST', `${path}/retry`, [], choice);
    await refresh();
  };
  const reopen = isRejected(job) && {
    title: 'Reopen this job?',
    text: 'The job was completed with an error. It will wait for another event, which may let the jobs that depend on it run.',
    yes: 'Reopen job',
  };
  const runNow = act('PATCH', path, { delayMs: 0 });
  const early = earlyRunQuestion(job);
  return html`
    ${
      job.state === 'scheduled' &&
      html`<${Action} key="now" kind=${early ? 'plain' : 'main'} press=${runNow} question=${early}>Run now<//>`
    }
    ${
      (job.state === 'dead' || job.state === 'cancelled') &&
      html`<${Action} key="retry" kind="main" press=${retry} question=${reopen}>Retry<//>`
    }
    ${job.state === 'succeeded' && html`<${Action} key="again" press=${runAgain} question=${again}>Run again<//>`}
    ${
      (job.holdsGroup || (!job.finishedAt && !job.cancelRequested)) &&
      html`<${Action} key="cancel" kind="danger" press=${act('DELETE', path)} question=${cancel}>Cancel<//>`
    }
    ${
      job.state === 'leased' &&
      job.cancelRequested &&
      html`<${Action} key="force" kind="danger" press=${act('DELETE', `${path}?force=true`)} question=${force}>End lease<//>`
    }`;
}

/** The job's metadata. Fields without a value are omitted. */
function Facts({ job, flow }) {
  const { lease } = job;
  const at = (time) => time && html`<${Time} at=${time} /> <small>${dateTime(time)}</small>`;
  const jobs = (name, value) => html`<a href=${to('jobs', '', { queue: job.queue, [name]: value })}>${value}</a>`;
  const { open = [], done = [] } = Object.groupBy(job.dependencies ?? [], (other) =>
    other.open && job.state === 'blocked' ? 'open' : 'done',
  );
  const { parent, followUps, dependents } = relativesOf(job, flow);
  const links = (others) => others.length > 0 && html`<${JobLinks} jobs=${others} flow=${flow} />`;
  const awaited = {
    dependency: plural(open.length, 'other job'),
    external: 'an event',
    predecessor: 'an earlier job with its unique key',
  };
  const ending = job.external && job.reason === 'expired' ? 'timed out' : (deadReasons[job.reason] ?? job.reason);
  const facts = {
    State: html`<${State}
      of=${job.state} /> ${job.finishedAt && ending}${job.cancelRequested && ' cancel requested'}
      ${job.state === 'ready' && html`<${WhyWaiting} queue=${job.queue} limit=${job.limit} />`}
      ${job.state === 'blocked' && `Waiting for ${awaited[job.reason] ?? 'earlier jobs in its group'}.`}`,
    ID: html`<${Copyable} text=${job.id} label="Copy job ID" /> <small>${shortId(job.id)}</small>`,
    Queue: html`<a href=${to('queues', job.queue)}>${job.queue}</a>`,
    Worker: lease && jobs('worker', lease.worker),
    'Lease expires': at(lease?.expiresAt),
    [job.attempt > 0 ? 'Next attempt' : 'Run at']: job.state === 'scheduled' && at(job.runAt),
    Attempts: !job.external && attemptOfLimit(job),
    'Previous runs': job.runs > 0 && job.runs,
    Priority: job.priority > 0 && job.priority,
    Enqueued: at(job.createdAt),
    Source: job.source,
    Started: at(job.startedAt),
    Finished: at(job.finishedAt),
    'Completed by': job.completedBy,
    'Unique key': job.uniqueKey && jobs('uniqueKey', job.uniqueKey),
    'Runs after': job.predecessor && html`<a href=${to('jobs', job.predecessor)}>Job ${shortId(job.predecessor)}</a>`,
    Group: job.group && jobs('group', job.group),
    Limits: job.limits && html`<${LimitsOfJob} names=${job.limits} />`,
    Parent: links(parent),
    'Waiting for': !openWaitOf(job) && links(open),
    'Depends on': links(done),
    Dependents: links(dependents),
    'Follow-ups': links(followUps),
    Schedule: job.schedule && html`<a href=${to('schedules', job.schedule)}>${job.schedule}</a>`,
    'Scheduled for': at(job.scheduledFor),
    'Moved to': job.movedTo && html`<${QueueOfJob} ...${job.movedTo} />`,
    'Moved from': job.origin && html`<${QueueOfJob} ...${job.origin} />`,
    Tags: job.tags.length > 0 && job.tags.map((tag) => html`${jobs('tag', tag)} `),
    ...Object.fromEntries(Object.entries(job.headers ?? {}).map(([name, value]) => [`Header ${name}`, value])),
    ...Object.fromEntries(
      Object.entries(job.attributes ?? {}).map(([name, { value, base64 }]) => [`Attribute ${name}`, value ?? base64]),
    ),
  };
  return html`
    <dl class="card facts">${Object.entries(facts)
      .filter(([, value]) => value)
      .map(
        ([name, value]) => html`
      <div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`,
      )}
    </dl>`;
}

const QueueOfJob = ({ id, queue }) => (isAccessible(queue) ? html`<a href=${to('jobs', id)}>${queue}</a>` : queue);

const HiddenPayload = () => html`
  <section class="card"><h2>Payload</h2>
    <p class="quiet">The payload, result, resume state, headers, steps and log are hidden${' '}
      because you may not read payloads.</p>
  </section>`;

/** Shows indented JSON, or plain text if the value is a JSON string. */
function Content({ title, json, children }) {
  const isText = json[0] === '"';
  const shown = useMemo(() => (isText ? JSON.parse(json) : pretty(json)), [json]);
  return html`<section class="card"><h2>${title} <small>${isText ? 'text' : 'JSON'}</small></h2><pre tabindex="0"
    aria-label=${title}>${shown}</pre>${children}</section>`;
}

function Bytes({ job }) {
  const link = `data:application/octet-stream;base64,${job.payloadBase64}`;
  return html`
    <section class="card">
      <h2>Payload <small>${job.contentType}, Base64-encoded</small></h2>
      <pre tabindex="0" aria-label="Payload">${job.payloadBase64}</pre>
      <a class="button" href=${link} download=${job.id}>Download</a>
    </section>`;
}

/**
 * Detects a manual retry, which resets the attempt count. Released and rescheduled attempts do not count, so their numbers also
 * repeat and must be excluded.
 */
const isManualRetry = (attempt, before) =>
  before && attempt.attempt <= before.attempt && before.outcome !== 'released' && before.outcome !== 'rescheduled';

function Attempts({ job }) {
  if (job.attempts.length === 0) return null;
  return html`
    <section class="card">
      <h2>Attempts <small>newest first</small></h2>
      <ol class="attempts">${job.attempts
        .map(
          (attempt, index) => html`
        <${Attempt} key=${attempt.startedAt} attempt=${attempt}
          isOpen=${index === job.attempts.length - 1 && job.state !== 'dead' && !awaitsRetry(job)} />
        ${isManualRetry(attempt, job.attempts[index - 1]) && html`<li class="quiet">Retried manually</li>`}`,
        )
        .reverse()}</ol>
    </section>`;
}

const Attempt = ({ attempt: { attempt, outcome, worker, startedAt, endedAt, error, reason, count: releases }, isOpen }) => html`
  <li>
    <strong>Attempt ${attempt}</strong> <${State} of=${outcome} /> <span>started <${Time} at=${startedAt} /></span>
    ${
      releases > 1
        ? html`, <span>${count(releases)} times, most recently <${Time} at=${endedAt} /></span>`
        : endedAt && html`, <span>took ${duration(new Date(endedAt).getTime() - new Date(startedAt).getTime())}</span>`
    }
    ${worker && html`, by <a href=${to('jobs', '', { worker })}>${worker}</a>`}
    ${reason && html`<div class="quiet">${reason}</div>`}
    ${
      error &&
      html`<details open=${isOpen}><summary class="error">${breakable(headline(error))}</summary><${ErrorText}
      error=${error} label="Error" /><${Explanation} error=${error} /></details>`
    }
  </li>`;
