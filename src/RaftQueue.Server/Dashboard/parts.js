// Components shared by several views: state badges, timestamps, notices and buttons with confirmation dialogs.
import { html, useEffect, useRef, useState } from './lib/preact.js';
import { to } from './address.js';
import { dateTime, relative, shortId } from './format.js';
import { session } from './session.js';
import { callLines } from './views/hangfire.js';

/**
 * The states by which jobs are counted and listed. A retrying job is waiting for another attempt after a failure. The cluster
 * also counts it as scheduled.
 */
export const states = ['ready', 'leased', 'scheduled', 'retrying', 'blocked', 'succeeded', 'dead', 'cancelled'];

/** The number of jobs in a queue that are in the given state. */
export const countOf = (queue, state) => (state === 'retrying' ? queue.retrying : queue.counts[state]);

/** The display name of a state. */
export const stateName = (state) => (state === 'leased' ? 'running' : state);

export const State = ({ of }) => html`<span class="state ${of}">${stateName(of)}</span>`;

/** The state that is shown for a job. To the cluster, a job that waits for a message is scheduled for its timeout. */
export const shownState = (job) => (job.state === 'scheduled' && (job.awaitMessage || job.awaitsMessage) ? 'waiting' : job.state);

/** Descriptions of the reasons for which a job can be dead. */
export const deadReasons = {
  attempts: 'attempts exhausted',
  expired: 'expired while waiting',
  nacked: 'discarded by the worker',
  dependency: 'a dependency failed',
  external: 'its event reported a failure',
};

/** Lets a qualified name, such as Shop.Billing.Charge, wrap between its parts. Copying it yields the original text. */
export const breakable = (text) =>
  text.split(/(?<=[.<,/\\]|::)(?=\p{L})/u).map((part, index) => (index === 0 ? part : html`<wbr />${part}`));

/** A link to a job, which shows its type and short ID. */
export const JobLink = ({ job }) => html`<a href=${to('jobs', job.id)} title=${job.id}>${breakable(job.type ?? 'Job')} <span
  class="short-id">${shortId(job.id)}</span></a>`;

/** A link to a job, followed by a payload preview that helps to identify the job. */
export const JobName = ({ job }) => html`
  <${JobLink} job=${job} />
  ${
    job.payloadHidden
      ? html`<span class="clip quiet">Payload hidden</span>`
      : (callLines(job) ?? html`<code class="clip quiet">${job.payloadPreview ?? job.contentType ?? 'bytes'}</code>`)
  }`;

/** Text with a button that copies it to the clipboard. */
export function Copyable({ text, label }) {
  const element = useRef(null);
  const [copied, setCopied] = useState(false);
  const copy = () => {
    getSelection().selectAllChildren(element.current);
    setCopied(document.execCommand('copy')); // navigator.clipboard requires HTTPS
  };
  return html`<code ref=${element}>${text}</code> <button type="button" class="small" onClick=${copy}
    aria-label=${label}>${copied ? 'Copied' : 'Copy'}</button>`;
}

/** Returns a notice if the cluster cannot store tokens or audit records, and null otherwise. */
export function unavailableNotice(subject) {
  if (session.token) return null;
  return html`<p class="notice">${subject} require the <code>AdminToken</code> setting. Without it, every client has full
    ${' '}access. Set it on all nodes and restart them.</p>`;
}

/** A self-updating relative time, such as "5 min ago", with the full timestamp on hover and for screen readers. */
export function Time({ at }) {
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick((n) => n + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return html`<time datetime=${at} title=${dateTime(at)}>${relative(at)}</time>`;
}

/** The placeholder for a table that is empty or still loading. */
export const Empty = ({ children }) => html`<p class="empty">${children}</p>`;

/** Shows the node's error message. Set `isForm` to reassure the user that a connection failure did not discard their input. */
export const Failure = ({ error, isForm }) =>
  error &&
  html`<p class="notice bad"
  role="alert">${error.message}${isForm && error.status === 0 && ' Your input has been preserved.'}</p>`;

const tabTitle = { view: null, site: null };

/** Changes the `view` or the `site` in the title of the browser tab. */
export function setTabTitle(change) {
  const { view, site } = Object.assign(tabTitle, change);
  document.title = [view, site, 'RaftQueue'].filter(Boolean).join(' · ');
}

/** A view's heading and its buttons. Also sets the title of the browser tab. */
export function Heading({ title, children }) {
  useEffect(() => setTabTitle({ view: title }), [title]);
  return html`<header class="heading"><h1>${breakable(title)}</h1><div class="buttons">${children}</div></header>`;
}

/**
 * A button that awaits the asynchronous function `press` and shows any error that it throws. If `question` is set, the button
 * first opens a confirmation dialog. `kind` is "plain", "main" or "danger".
 */
export function Action({ press, question, kind = 'plain', label, title, disabled, children }) {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(null);
  const [asking, setAsking] = useState(false);
  const dismiss = () => {
    setAsking(false);
    question.dismissed?.();
  };
  const run = async () => {
    setAsking(false);
    setError(null);
    setBusy(true);
    try {
      await press();
    } catch (problem) {
      setError(problem);
    } finally {
      setBusy(false);
    }
  };
  return html`
    <button type="button" class=${kind} aria-label=${label} title=${title} disabled=${disabled || busy} aria-busy=${busy}
      onClick=${question ? () => setAsking(true) : run}>${children}</button>
    ${
      asking &&
      html`
      <${Dialog} title=${question.title} close=${dismiss}>
        <p>${question.text}</p>${question.details}
        <div class="buttons">
          <button type="button" onClick=${dismiss}>Go back</button>
          <button type="button" class=${kind === 'danger' ? 'danger' : 'main'} disabled=${question.isIncomplete}
            onClick=${run}>${question.yes}</button>
        </div>
      <//>`
    }
    ${
      error &&
      html`
      <${Dialog} title="Request failed" close=${() => setError(null)}>
        <${Failure} error=${error} />
        <div class="buttons"><button type="button" class="main" onClick=${() => setError(null)}>Close</button></div>
      <//>`
    }`;
}

/**
 * A modal dialog. The browser traps the focus and restores it afterward. Escape or a click outside calls `close`, unless the
 * dialog is a draft, which it becomes with the user's first input or with `isDraft`. Only its own buttons then close it, and the
 * same holds without `close`.
 */
export function Dialog({ title, close, isDraft = false, children }) {
  const dialog = useRef(null);
  const isPressedOutside = useRef(false); // a selection that ends outside the dialog also produces a click there
  const [hasInput, setHasInput] = useState(false);
  const staysOpen = !close || isDraft || hasInput;
  useEffect(() => dialog.current.showModal(), []);
  // Browsers let a page prevent only the first Escape.
  const closed = () => (staysOpen ? dialog.current.showModal() : close());
  return html`
    <dialog ref=${dialog} aria-label=${title} data-draft=${close && staysOpen ? '' : null} onClose=${closed}
      onInput=${() => setHasInput(true)} onCancel=${(event) => staysOpen && event.preventDefault()}
      onPointerDown=${(event) => (isPressedOutside.current = event.target === dialog.current)}
      onClick=${(event) => event.target === dialog.current && isPressedOutside.current && !staysOpen && close()}>
      <div class="sheet"><h2>${title}</h2>${children}</div>
    </dialog>`;
}

/** Says that a view has stopped refreshing itself. `live` is the result of `useLive`. */
export const SlowNotice = ({ live: { isStopped, refresh }, subject }) =>
  isStopped &&
  html`<div class="operation search"><span role="status" class="quiet">${subject} was slow to read, so it is not refreshed
    ${' '}automatically.</span><${Action} press=${refresh} label="Refresh ${subject.toLowerCase()}">Refresh<//></div>`;
