// Shows the message that a job awaits, and the messages that it has, and sends messages.
import { html } from '../lib/preact.js';
import { change, get, useLive } from '../api.js';
import { Field, FormButton, jsonOf } from '../form-dialog.js';
import { dateTime, plural } from '../format.js';
import { compact, inside } from '../json.js';
import { Failure, Time } from '../parts.js';
import { Value } from './state.js';

const membersOf = (text) => Object.fromEntries(inside(text));

/** Leaves each payload as JSON text, so that its numbers stay exact. */
const parseMessages = (text) =>
  inside(membersOf(text).messages).map(([, message]) => ({ ...JSON.parse(message), payload: membersOf(message).payload }));

const readMessages = (path) => get(path, parseMessages);

export const useMessages = (jobPath) => useLive(`${jobPath}/messages`, 3000, readMessages);

/** Asks what happens to the messages of a job that starts over. Neither choice is preselected, because both can do harm. */
export const MessageChoice = ({ count, choice, setChoice }) =>
  count > 0 &&
  html`
    <div class="field">
      <label for="message-choice">The job has ${plural(count, 'message')}</label>
      <select id="message-choice" required value=${choice} onChange=${(event) => setChoice(event.target.value)}>
        <option value="" disabled>Choose what happens to them</option>
        <option value="keep">Keep them: the job receives them again</option>
        <option value="delete">Delete them</option>
      </select>
    </div>`;

/** Sends a change or a retry, whose other members are given as JSON text. */
export function changeWithMessages(method, path, members, choice, version) {
  const all = choice ? [...members, `"messages":"${choice}"`] : members;
  return change(method, path, `{${all.join(',')}}`, version);
}

/** A dead job accepts messages, because it may be retried. */
export function SendMessage({ job, path, refresh }) {
  const awaited = job.state === 'scheduled' ? job.awaitMessage?.name : undefined;
  const send = async ({ name, payload, key }) => {
    const members = [
      `"name":${JSON.stringify(name)}`,
      payload.trim() && `"payload":${jsonOf(payload)}`,
      key && `"key":${JSON.stringify(key)}`,
    ];
    await change('POST', `${path}/messages`, `{${members.filter(Boolean).join(',')}}`);
    await refresh();
  };
  return html`
    <${FormButton} name="Send message" look=${awaited ? 'main' : 'plain'} title="Send a message" yes="Send" submit=${send}
      isOffered=${!job.external && job.state !== 'succeeded' && job.state !== 'cancelled'}
      text="The job keeps the message until its handler receives it. A message cannot be taken back.">
      <${Field} label="Name" name="name" initial=${awaited} required />
      <${Field} label="Key (optional)" name="key" hint="Only the first message with a key is stored." />
      <${Field} label="Data (JSON, optional)" name="payload" as="textarea" rows="4" />
    <//>`;
}

export const AwaitedMessage = ({ job }) =>
  job.awaitMessage &&
  job.state === 'scheduled' &&
  html`
    <section class="card" aria-label="Awaited message">
      <h2>Waiting for a message <small>${job.awaitMessage.name}</small></h2>
      <p>The job continues when the message arrives. It times out <${Time} at=${job.runAt} />, on ${dateTime(job.runAt)}.</p>
    </section>`;

/** `live` is the result of `useMessages`. */
export function Messages({ live: { data: messages, error } }) {
  // The view already reports a missing job.
  if (error) return error.status === 404 ? null : html`<${Failure} error=${error} />`;
  if (!messages?.length) return null;
  return html`
    <section class="card resume" aria-label="Messages">
      <h2>Messages <small>oldest first</small></h2>
      <dl>${messages.map(Message)}</dl>
    </section>`;
}

const Message = ({ name, index, sentAt, payload, payloadHidden }) => html`
  <div key=${`${index} ${name}`}>
    <dt>${name} <small>#${index}, <${Time} at=${sentAt} /></small></dt>
    <dd>${payloadHidden ? 'Payload hidden' : html`<${Value} name=${name} json=${compact(payload)} />`}</dd>
  </div>`;
