// Shows the message that a job awaits, and the messages that it has.
import { html } from '../lib/preact.js';
import { get, useLive } from '../api.js';
import { dateTime } from '../format.js';
import { compact, inside } from '../json.js';
import { Failure, Time } from '../parts.js';
import { Value } from './state.js';

const membersOf = (text) => Object.fromEntries(inside(text));

/** Leaves each payload as JSON text, so that its numbers stay exact. */
const parseMessages = (text) =>
  inside(membersOf(text).messages).map(([, message]) => ({ ...JSON.parse(message), payload: membersOf(message).payload }));

const readMessages = (path) => get(path, parseMessages);

export const useMessages = (jobPath) => useLive(`${jobPath}/messages`, 3000, readMessages);

export const AwaitedMessage = ({ job }) =>
  job.awaitMessage &&
  job.state === 'scheduled' &&
  html`
    <section class="card" aria-label="Awaited message">
      <h2>Waiting for a message <small>${job.awaitMessage.name}</small></h2>
      <p>The job continues when the message arrives. It times out <${Time} at=${job.runAt} />, on ${dateTime(job.runAt)}.</p>
    </section>`;

export function Messages({ path }) {
  const { data: messages, error } = useMessages(path);
  // A job has no messages before the cluster's upgrade, and the view already reports a missing job.
  if (error) return error.status === 404 || error.code === 'upgrade_required' ? null : html`<${Failure} error=${error} />`;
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
