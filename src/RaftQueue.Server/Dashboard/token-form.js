// The dialogs that create or rotate a token, and that show its secret once.
import { html, useState } from './lib/preact.js';
import { changeOnce } from './api.js';
import { Copyable, Dialog, Failure } from './parts.js';

const roles = {
  read: 'View queues, jobs and schedules. Required for the dashboard.',
  enqueue: 'Enqueue jobs, and read the jobs that it enqueued.',
  work: 'Lease and finish jobs.',
  complete: 'Complete external jobs, and find them by their unique key.',
  operate: 'Retry, cancel, complete and delete jobs, and manage queues, schedules and limits.',
  backup: 'Take backups, which contain all payloads. Requires all queues.',
  metrics: 'Read /metrics, for example with Prometheus.',
  admin: 'Everything, on all queues, including tokens and cluster changes.',
};

/** Formats a time as the value of a datetime-local input. */
const localTime = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

/** The initial values of the form's fields. A rotated secret has the permissions and the lifetime of its predecessor. */
const start = (token) => ({
  name: token?.name ?? '',
  roles: token?.roles ?? ['read'],
  queues: token?.queues.join(', ') ?? '',
  payloads: token?.payloads ?? false,
  expires: token?.expiresAt ? localTime(Date.now() + Date.parse(token.expiresAt) - Date.parse(token.createdAt)) : '',
});

const body = ({ name, roles: chosen, queues, payloads, expires }) => ({
  name: name.trim(),
  ...(chosen.includes('admin')
    ? { roles: ['admin'] }
    : { roles: chosen, queues: queues.split(/[\s,]+/).filter(Boolean), payloads }),
  expiresAt: expires ? new Date(expires).toISOString() : undefined,
});

/**
 * `token` is the token to rotate, or null to create one. `taken` lists the names that are already in use, for which the cluster
 * would add a second secret. `created` receives the response that contains the secret.
 */
export function TokenForm({ token, taken, created, close }) {
  const [values, setValues] = useState(() => start(token));
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const set = (change) => setValues({ ...values, ...change });
  const save = async (event) => {
    event.preventDefault();
    const request = body(values);
    if (!token && taken.includes(request.name)) return setError({ message: 'A token with this name already exists.' });
    if (request.roles.length === 0) return setError({ message: 'Select at least one role.' });
    setBusy(true);
    try {
      created(await changeOnce('POST', 'tokens', request));
    } catch (problem) {
      setError(
        problem.isOutcomeUnknown
          ? { message: 'The cluster did not confirm the request. If a new secret appears in the list, revoke it and try again.' }
          : problem,
      );
      setBusy(false);
    }
  };
  const isAdmin = values.roles.includes('admin');
  const toggle = (role, isOn) => set({ roles: isOn ? [...values.roles, role] : values.roles.filter((one) => one !== role) });
  return html`
    <${Dialog} title=${token ? `Rotate ${token.name}` : 'New token'} close=${close}>
      <form class="sheet token" onSubmit=${save}>
        ${
          token
            ? html`<p>This adds a second secret. The current one stays valid, with its own permissions, until you revoke it.</p>`
            : html`<label>Name<input required value=${values.name} placeholder="billing-worker"
            onInput=${(event) => set({ name: event.target.value })} /></label>`
        }
        <fieldset><legend>Roles</legend>${Object.entries(roles).map(
          ([role, description]) => html`
          <${Checkbox} key=${role} label=${role} hint=${description} checked=${isAdmin || values.roles.includes(role)}
            disabled=${isAdmin && role !== 'admin'} change=${(isOn) => toggle(role, isOn)} />`,
        )}
        </fieldset>
        <label>Queues<input required disabled=${isAdmin} value=${isAdmin ? '*' : values.queues} placeholder="billing-*, email"
          onInput=${(event) => set({ queues: event.target.value })} />
          <small>Names or prefixes that end in *, separated by commas. Enter * for all queues.</small></label>
        <${Checkbox} label="Payloads" hint="Also show payloads, results and headers when reading jobs and schedules."
          checked=${isAdmin || values.payloads} disabled=${isAdmin} change=${(payloads) => set({ payloads })} />
        <label>Expires<input type="datetime-local" value=${values.expires}
          onInput=${(event) => set({ expires: event.target.value })} />
          <small>Optional. In your local time zone.</small></label>
        <${Failure} error=${error} />
        <div class="buttons"><button type="button" onClick=${close}>Cancel</button><button class="main"
          disabled=${busy}>${token ? 'Add secret' : 'Create token'}</button></div>
      </form>
    <//>`;
}

const Checkbox = ({ label, hint, checked, disabled, change }) => html`
  <label class="check"><input type="checkbox" checked=${checked} disabled=${disabled}
    onChange=${(event) => change(event.target.checked)} /><span>${label} <small>${hint}</small></span></label>`;

export const SecretDialog = ({ name, secret, close }) => html`
  <${Dialog} title="Secret for ${name}" close=${close} isDraft>
    <p>Copy the secret now. The cluster stores only its hash and cannot show it again.</p>
    <p class="secret"><${Copyable} text=${secret} label="Copy secret" /></p>
    <div class="buttons"><button type="button" class="main" onClick=${close}>Done</button></div>
  <//>`;
