// Edits a job's payload and optionally runs the job immediately, because a bad payload is the usual cause of a dead job.
import { html, useEffect, useRef, useState } from './lib/preact.js';
import { compact, pretty } from './json.js';
import { changeWithMessages, MessageChoice, useMessages } from './resume/messages.js';

/** The label of the button that saves and runs the job, by state. A ready job needs no such button. */
const runs = {
  dead: 'Save and retry',
  cancelled: 'Save and retry',
  succeeded: 'Save and run again',
  scheduled: 'Save and run now',
};

/** `refresh` reloads the job, and `close` reloads it and closes the form. Both are asynchronous. */
export function PayloadForm({ job, path, refresh, close }) {
  const [text, setText] = useState(() => pretty(job.payload));
  const [version, setVersion] = useState(job.version); // null means the version that is currently displayed
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const messageCount = useMessages(path).data?.length ?? 0;
  const [choice, setChoice] = useState('');
  const input = useRef(null);
  useEffect(() => input.current.focus(), []);

  const save = async (event) => {
    event.preventDefault();
    try {
      JSON.parse(text);
    } catch (problem) {
      return setError(`Invalid JSON: ${problem.message}. Strings must be quoted, as in "hello".`);
    }
    const isRun = event.submitter.name === 'run';
    const isWaiting = job.state === 'scheduled';
    let saved;
    setBusy(true);
    try {
      const members = [`"payload":${compact(text)}`, ...(isRun && isWaiting ? ['"delayMs":0'] : [])];
      saved = await changeWithMessages('PATCH', path, members, choice, version ?? job.version);
      if (isRun && !isWaiting) await changeWithMessages('POST', `${path}/retry`, [], choice, saved.version);
      await close();
    } catch (problem) {
      if (problem.status === undefined) throw problem;
      const isChanged = problem.status === 412;
      if (isChanged) await refresh();
      setVersion(isChanged ? null : (saved?.version ?? version));
      setError(
        isChanged
          ? 'The job changed while you were editing. Check its state, then save again to overwrite the payload.'
          : `${saved ? 'The payload was saved. ' : ''}${problem.message}`,
      );
      setBusy(false);
    }
  };
  const run = runs[job.state];
  return html`
    <form class="card fields" onSubmit=${save}>
      <div class="field">
        <label for="payload">Payload (JSON)</label>
        <textarea id="payload" ref=${input} rows=${Math.min(24, Math.max(4, text.split('\n').length + 1))} spellcheck=${false}
          value=${text}
          aria-invalid=${error ? 'true' : null} aria-describedby="payload-error"
            onInput=${(event) => {
              setText(event.target.value);
              setError(null);
            }}></textarea>
        <small id="payload-error">${error && html`<span class="alarm" role="alert">${error}</span>`}</small>
      </div>
      ${job.resumeState !== undefined && html`<p class="notice">Saving clears the resume state, so the job starts over.</p>`}
      <${MessageChoice} count=${messageCount} choice=${choice} setChoice=${setChoice} />
      <div class="buttons">
        <button type="button" onClick=${close}>Cancel</button>
        <button name="save" class=${run ? '' : 'main'} disabled=${busy}>Save</button>
        ${run && html`<button name="run" class="main" disabled=${busy}>${run}</button>`}
      </div>
    </form>`;
}
