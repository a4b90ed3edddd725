// The components that the job view and the flow view share: links to related jobs, the failed steps and the retry action.
import { html, useEffect, useMemo, useRef, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { useLive } from '../api.js';
import { count, plural, shortId } from '../format.js';
import { isRejected, retry } from '../job-lists.js';
import { Action, Failure, JobLink, State, shownState, stateName, states } from '../parts.js';
import { may } from '../session.js';
import { awaitedChildren, failedSteps, hasMoved } from './steps.js';

const maxShownLinks = 5;
const maxLinks = 1000; // a job can have up to 10,000 dependencies

export const useFlow = (id, everyMs) => useLive(`jobs/${encodeURIComponent(id)}/flow`, everyMs);

/** The flow for a job's page. Reading a flow is expensive, so it is polled slowly, and when the job's state changes. */
export function useFlowOfJob(id, state) {
  const flow = useFlow(id, 30_000);
  const previous = useRef(state);
  useEffect(() => {
    if (previous.current) flow.refresh();
    previous.current = state;
  }, [state]);
  return flow;
}

/** Counts jobs by state, such as "1 running, 197 succeeded". */
export function stateCounts(jobs) {
  const byState = Object.groupBy(jobs, shownState);
  return ['waiting', ...states]
    .filter((state) => byState[state])
    .map((state) => `${count(byState[state].length)} ${stateName(state)}`)
    .join(', ');
}

/** Lists a job's parent, follow-ups and dependents. The job itself names only the dependents that wait in its own shard. */
export function relativesOf(job, flow) {
  const others = flow?.jobs ?? [];
  const awaited = awaitedChildren(others); // these are listed as dependencies
  const dependents = others.filter((other) => other.dependsOn?.includes(job.id)).map((other) => other.id);
  return {
    parent: job.parent ? [{ id: job.parent }] : [],
    followUps: others.filter((other) => other.parent === job.id && !awaited.has(other.id)),
    dependents: [...new Set([...(job.dependents ?? []), ...dependents])].map((id) => ({ id })),
  };
}

export const JobList = ({ jobs }) => html`
  <ul class="job-links">${jobs.map(
    (job) => html`
    <li key=${job.id}><${JobLink} job=${job} /> ${job.state && html`<${State} of=${shownState(job)} />`}
      ${hasMoved(job) && html` <small>moved to another queue</small>`}</li>`,
  )}</ul>`;

/** Links to jobs, with the dead ones first. `flow` supplies the types and states of the jobs that it contains. */
export function JobLinks({ jobs, flow }) {
  const known = new Map(flow?.jobs.map((job) => [job.id, job]));
  const all = jobs
    .map((job) => ({ ...known.get(job.id), ...job }))
    .sort((one, other) => Number(other.state === 'dead') - Number(one.state === 'dead'));
  return html`
    <${JobList} jobs=${all.slice(0, maxShownLinks)} />
    ${
      all.length > maxShownLinks &&
      html`
      <details class="more"><summary>${count(all.length - maxShownLinks)} more</summary>
        <${JobList} jobs=${all.slice(maxShownLinks, maxLinks)} />
        ${all.length > maxLinks && `and ${count(all.length - maxLinks)} more`}</details>`
    }`;
}

/**
 * The size and failed steps of a flow, and the button that retries those steps. `children` are further controls. The outcome of a
 * retry names every step that was not retried.
 */
export function FlowStatus({ flow, currentId, refresh, children }) {
  const [outcome, setOutcome] = useState(null);
  const failed = useMemo(() => failedSteps(flow.jobs), [flow]);
  const retriable = failed.filter((job) => !hasMoved(job));
  const press = async () => {
    setOutcome(null);
    const result = { total: retriable.length, retried: 0, problems: [] };
    for (const job of retriable) {
      const problem = await tryRetry(job);
      if (problem) result.problems.push({ job, problem });
      else result.retried++;
    }
    setOutcome(result);
    await refresh();
  };
  const awaited = awaitedChildren(flow.jobs); // these are part of their parent's work, and cannot compensate for its failure
  const followUps = Map.groupBy(flow.jobs, (job) => (awaited.has(job.id) ? undefined : job.parent));
  const question = retriable.some((job) => job.id !== currentId || followUps.has(job.id)) && {
    title: `Retry ${plural(retriable.length, 'failed step')}?`,
    text:
      retriable.length === 1
        ? 'This step will run again, followed by the jobs that depend on it.'
        : 'These steps will run again, followed by the jobs that depend on them. Keep this page open until the retry finishes.',
    details: html`<${StepsToRetry} steps=${retriable} followUps=${followUps} />`,
    yes: retriable.length === 1 ? 'Retry step' : 'Retry steps',
  };
  return html`
    <section class="card flow-status" aria-label="Flow">
      <div class="heading">
        <h2>Flow of ${plural(flow.jobs.length, 'job')}${flow.truncated && ' or more'} <small
          >${stateCounts(flow.jobs)}</small></h2>
        <div class="buttons">${children}${
          may('operate') &&
          retriable.length > 0 &&
          html`<${Action} kind="main" press=${press} question=${question}>Retry flow<//>`
        }</div>
      </div>
      ${
        flow.truncated &&
        html`<p class="notice">This flow is too large to show completely. Only the jobs nearest to this one are
        ${' '}counted, shown and retried, so other steps may have failed too.</p>`
      }
      <div role="status">${outcome && html`<${Outcome} ...${outcome} />`}</div>
      ${
        failed.length > 0 &&
        html`
        <div class="failed-steps">
          <strong class="error">${failed.length === 1 ? 'Failed step' : plural(failed.length, 'failed step')}</strong>
          <div><${JobLinks} jobs=${failed} /></div></div>`
      }
    </section>`;
}

/** Lists steps, starting with those that have follow-ups. `followUps` maps a job's ID to its follow-ups. */
function StepsToRetry({ steps, followUps }) {
  const { risky = [], plain = [] } = Object.groupBy(steps, (job) => (followUps.has(job.id) ? 'risky' : 'plain'));
  const describe = ([first, ...others]) =>
    `${first.type ?? 'Job'} ${shortId(first.id)}${others.length > 0 ? ` and ${plural(others.length, 'other job')}` : ''}`;
  return html`
    ${
      risky.length > 0 &&
      html`<p class="notice">A retry does not cancel or undo the follow-ups that a step has enqueued. If they
      ${' '}compensate for the failure, as a refund does, it may not be safe to run the step again.</p>`
    }
    <ul class="job-links steps-to-retry">${[...risky, ...plain].map(
      (job) => html`
      <li key=${job.id}><${JobLink} job=${job} /> in ${job.queue}${
        followUps.has(job.id) && html` <strong>has already enqueued ${describe(followUps.get(job.id))}</strong>`
      }</li>`,
    )}</ul>`;
}

/** Retries a step. Returns null, or the reason why the step was not retried. */
async function tryRetry(job) {
  if (isRejected(job)) return 'It was completed with an error. Reopen it on its own page.';
  try {
    return (await retry(job.id)) ? null : 'It had already been retried.';
  } catch (error) {
    if (error.status === undefined) throw error;
    return error.isOutcomeUnknown ? `The retry was not confirmed. ${error.message}` : error.message;
  }
}

const Outcome = ({ total, retried, problems }) => html`
  <div class="notice ${problems.length > 0 ? 'bad' : 'good'}">
    Retried ${problems.length > 0 && `${count(retried)} of `}${plural(total, 'failed step')}.
    ${
      problems.length > 0 &&
      html`<ul class="job-links">${problems.map(
        ({ job, problem }) => html`
      <li key=${job.id}><${JobLink} job=${job} />: ${problem}</li>`,
      )}</ul>`
    }
  </div>`;

/** The flow's status on the page of one of its jobs. A job that is not connected to another has none. */
export function FlowSummary({ job, flow: { data, error, refresh: refreshFlow }, refresh }) {
  // An error matters only if the job is known to have a flow.
  const isExpected = Boolean(job.parent || job.dependencies || job.dependents);
  if (!data) return isExpected && html`<${Failure} error=${error} />`;
  return (
    data.jobs.length > 1 &&
    html`
    <${FlowStatus} flow=${data} currentId=${job.id} refresh=${() => Promise.all([refresh(), refreshFlow()])}>
      <a class="button" href=${to('jobs', job.id, { flow: 'graph' })}>View flow</a>
    <//>`
  );
}
