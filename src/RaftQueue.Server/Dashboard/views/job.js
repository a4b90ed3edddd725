// The job details view: the payload, the attempt history and the available actions.
import { html, useMemo, useState } from '../lib/preact.js';
import { get, useLive } from '../api.js';
import { to } from '../address.js';
import { JobNotices, QueueOfJob } from '../attention.js';
import { hasDraft } from '../drafts.js';
import { CancelTree, mayHaveTree } from '../flow/cancel-tree.js';
import { FlowSummary, JobLinks, relativesOf, useFlowOfJob } from '../flow/parts.js';
import { attemptOfLimit, capital, count, dateTime, duration, errorSummary, headline, plural, shortId } from '../format.js';
import { Explanation } from '../history/lost-jobs.js';
import { Timeline, restartCause } from '../history/timeline.js';
import { JobActions } from '../job/actions.js';
import { JobLog, ReleaseNotice, useJobLog } from '../job-log.js';
import { parseJob, pretty } from '../json.js';
import { Operation } from '../operation.js';
import { Copyable, Failure, Heading, State, Time, breakable, deadReasons, shownState } from '../parts.js';
import { PayloadForm } from '../payload-form.js';
import { ExternalButtons } from '../resume/external.js';
import { AwaitedMessage, Messages, SendMessage, useMessages } from '../resume/messages.js';
import { CurrentSleep } from '../resume/sleep.js';
import { ResumeState } from '../resume/state.js';
import { CurrentWait, openWaitOf } from '../resume/waits.js';
import { may, mayEdit } from '../session.js';
import { WhyWaiting } from '../waiting.js';
import { CeleryTask } from './celery-task.js';
import { HangfireCall, describeCall } from './hangfire.js';
import { LimitsOfJob } from './named-limits.js';

const readJob = (path) => get(path, parseJob);

export function Job({ id }) {
  const path = `jobs/${encodeURIComponent(id)}`;
  const { data: job, error, refresh } = useLive(path, 1000, readJob);
  const flow = useFlowOfJob(id, job?.state);
  const messages = useMessages(path);
  const [editedState, setEditedState] = useState(null);
  const [operation, setOperation] = useState(null);
  const isEditing = editedState !== null;
  if (!job) return html`<${Heading} title="Job" /><${Failure} error=${error} />`;
  const close = async () => {
    await refresh();
    setEditedState(null);
  };
  const sent = () => Promise.all([refresh(), messages.refresh()]);
  const isOffered = !error || hasDraft(); // an open form outlasts a failover
  const mayComplete = isOffered && (may('complete') || may('operate'));
  const messageCount = messages.data?.length ?? 0;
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
        : isEditing
          ? html`<${PayloadForm} job=${job} path=${path} messageCount=${messageCount} refresh=${refresh} close=${close} />`
          : job.payloadBase64 !== undefined
            ? html`<${Bytes} job=${job}>${edit}<//>`
            : html`<${Content} title="Payload" json=${job.payload}>${edit}<//>`
    }`;
  return html`
    <${Heading} title=${describeCall(job)?.name || (job.type ?? 'Job')}>
      ${mayComplete && job.external && html`<${ExternalButtons} job=${job} path=${path} refresh=${refresh} />`}
      ${mayComplete && html`<${SendMessage} job=${job} path=${path} refresh=${sent} />`}
      ${
        may('operate') &&
        isOffered &&
        !isEditing &&
        html`<${JobActions} job=${job} path=${path} flow=${flow.data} messageCount=${messageCount} refresh=${refresh} />`
      }
      ${may('operate') && !error && mayHaveTree(job, flow.data) && html`<${CancelTree} id=${job.id} started=${setOperation} />`}
    <//>
    ${
      operation &&
      html`<${Operation} key=${operation.id} ...${operation} finished=${refresh}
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
        <${Messages} live=${messages} />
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
      of=${shownState(job)} /> ${job.finishedAt && ending}${job.cancelRequested && ' cancel requested'}
      ${job.state === 'ready' && html`<${WhyWaiting} queue=${job.queue} limit=${job.limit} />`}
      ${job.state === 'blocked' && `Waiting for ${awaited[job.reason] ?? 'earlier jobs in its group'}.`}`,
    ID: html`<${Copyable} text=${job.id} label="Copy job ID" /> <small>${shortId(job.id)}</small>`,
    Queue: html`<a href=${to('queues', job.queue)}>${job.queue}</a>`,
    Worker: lease && jobs('worker', lease.worker),
    'Lease expires': at(lease?.expiresAt),
    [job.awaitMessage ? 'Times out' : job.attempt > 0 ? 'Next attempt' : 'Run at']: job.state === 'scheduled' && at(job.runAt),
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
    Schedule:
      job.schedule &&
      html`<a href=${to('schedules', job.schedule)}>${job.schedule}</a> <small><a
        href=${to('jobs', '', { schedule: job.schedule })}>All its jobs</a></small>`,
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

function Bytes({ job, children }) {
  const link = `data:application/octet-stream;base64,${job.payloadBase64}`;
  return html`
    <section class="card">
      <h2>Payload <small>${job.contentType}, Base64-encoded</small></h2>
      <pre tabindex="0" aria-label="Payload">${job.payloadBase64}</pre>
      <div class="buttons"><a class="button" href=${link} download=${job.id}>Download</a>${children}</div>
    </section>`;
}

/**
 * Detects a manual retry or a move, which reset the attempt count. Released and rescheduled attempts do not count, so their
 * numbers also repeat and must be excluded.
 */
const isRestart = (attempt, before) =>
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
        ${
          isRestart(attempt, job.attempts[index - 1]) &&
          html`<li class="quiet">${capital(restartCause(job, job.attempts[index - 1], attempt))}</li>`
        }`,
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
