// Retries a dead job from a step. The command line's StepRetryPlan.cs makes the same edit, and both are tested with
// step-retries.json.
import { html } from '../lib/preact.js';
import { change } from '../api.js';
import { inside } from '../json.js';
import { Action } from '../parts.js';

const isStep = (key) => key.startsWith('step:');
const describe = (key) => `${key.replace(':', ' "')}"`;
const objectText = (entries) => `{${entries.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;

/**
 * Returns a function that plans the retry from a step of this state. A plan has either a `rejection`, or the `finished` later
 * steps and a function that returns the new state. States are JSON text, so that the remaining results stay exact.
 *
 * @returns {(name: string) => { rejection?: string, finished?: string[], edit?: () => string }}
 */
export function plannerOf(text) {
  const { steps = {}, failures = {}, contains = {}, after = {} } = JSON.parse(text);
  const errors = new Map(Object.entries(failures).map(([name, failure]) => [`step:${name}`, failure]));
  const outers = new Map(Object.keys(contains).flatMap((outer) => keysIn(outer).map((key) => [key, outer])));
  const topLevel = [...errors.keys(), ...Object.keys(after)].filter((key) => !outers.has(key));
  const numberOf = (key) => after[key] ?? 0;

  function keysIn(key) {
    return Array.isArray(contains[key]) ? contains[key] : [];
  }

  function rejectionOf(key) {
    if (!errors.has(key))
      return `The ${describe(key)} has no stored error. A plain retry runs the steps that have no result or error.`;
    if (errors.has(outers.get(key)))
      return `The ${describe(key)} is inside the ${describe(outers.get(key))}. Retry from that step.`;
    if (errors.get(key).continued && !Object.values(after).some((number) => number > numberOf(key)))
      return 'The worker did not record which steps followed the error. Enqueue a new job.';
  }

  /** Adds the steps that failed together with a step, and the calls that followed their errors. */
  function collect(key, failed, later) {
    for (const sibling of outers.has(key) ? keysIn(outers.get(key)) : topLevel) {
      if (numberOf(sibling) > numberOf(key)) later.add(sibling);
      if (numberOf(sibling) !== numberOf(key) || !errors.has(sibling) || failed.has(sibling)) continue;
      failed.add(sibling);
      // An enclosing step stores a copy of the error that has left it. Its body has handled any earlier ones.
      const { type, message } = errors.get(sibling);
      const cause = keysIn(sibling).findLast(
        (inner) => errors.get(inner)?.type === type && errors.get(inner).message === message,
      );
      if (cause) collect(cause, failed, later);
    }
  }

  return (name) => {
    const rejection = rejectionOf(`step:${name}`);
    if (rejection) return { rejection };
    const [failed, later] = [new Set(), new Set()];
    collect(`step:${name}`, failed, later);
    for (const key of later) keysIn(key).forEach((inner) => later.add(inner));
    // A cursor that was only opened has no number.
    const barrier = [...later].find((key) => key in after && !isStep(key));
    if (barrier) return { rejection: `The ${describe(barrier)} followed the error, and cannot be repeated. Enqueue a new job.` };
    return { finished: Object.keys(steps).filter((step) => later.has(`step:${step}`)), edit: () => without(text, failed, later) };
  };
}

function without(text, failed, later) {
  const isForgotten = (section, name) =>
    ['steps', 'failures', 'attempts', 'order', 'holds'].includes(section)
      ? failed.has(`step:${name}`) || later.has(`step:${name}`)
      : ['contains', 'after'].includes(section) && later.has(name);
  const sections = inside(text).map(([section, json]) => [
    section,
    objectText(inside(json).filter(([name]) => !isForgotten(section, name))),
  ]);
  return objectText(sections.filter(([, json]) => json !== '{}'));
}

export function RetryFromStep({ name, plan: { rejection, finished, edit }, job, path, refresh }) {
  if (rejection) return html`<div class="quiet">${rejection}</div>`;
  const retry = async () => {
    await change('POST', `${path}/retry`, `{"resumeState":${edit()}}`, job.version);
    await refresh();
  };
  const question = finished.length > 0 && {
    title: `Retry from "${name}"?`,
    text: 'These later steps have finished. The job will forget them, so they can run again:',
    details: html`
      <ul>${finished.map((step) => html`<li key=${step}><code>${step}</code></li>`)}</ul>
      <p><strong>A compensation is not undone.</strong> If one of these steps reversed earlier work, enqueue
        a new job instead.</p>`,
    yes: 'Forget and retry',
  };
  return html`<div><${Action} kind="small" label="Retry from this step: ${name}"
    press=${retry} question=${question}>Retry from this step<//></div>`;
}
