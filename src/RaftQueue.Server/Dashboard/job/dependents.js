// Tells a user who cancels or deletes jobs what happens to the jobs that depend on them.
import { html } from '../lib/preact.js';
import { JobLinks } from '../flow/parts.js';
import { plural } from '../format.js';

/** A job names at most this many of its dependents. */
const maxNamed = 100;

const effects = {
  cancel: 'will be cancelled too, unless they handle the failure of a dependency',
  delete: 'can then never be retried, if they still need the deleted job to succeed',
};

/**
 * The warning for a change whose jobs are too many to inspect.
 *
 * @param {'cancel' | 'delete'} action
 */
export const effectOnDependents = (action) => `Jobs that depend on them ${effects[action]}.`;

/** @param {{ action: 'cancel' | 'delete', jobs: { id: string }[], flow?: object }} props `jobs` are the dependents */
export const Dependents = ({ action, jobs, flow }) =>
  jobs.length > 0 &&
  html`
    <div class="notice dependents">
      <p><strong>This affects ${jobs.length >= maxNamed && 'at least '}${plural(jobs.length, 'dependent job')}.</strong>
        ${' '}Dependents ${effects[action]}.</p>
      <${JobLinks} jobs=${jobs} flow=${flow} />
    </div>`;
