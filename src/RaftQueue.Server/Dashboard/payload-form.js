// Edits a job's payload and optionally runs the job immediately, because a bad payload is the usual cause of a dead job.
import { html, useEffect, useMemo, useRef, useState } from './lib/preact.js';
import { jsonOf } from './form-dialog.js';
import { canonical, compact, pretty } from './json.js';
import { changeWithMessages, MessageChoice } from './resume/messages.js';
import { StartOverDialog } from './resume/state.js';

/** The label of the button that saves and runs the job, by state. A ready job needs no such button. */
const runs = {
  dead: 'Save and retry',
  cancelled: 'Save and retry',
  succeeded: 'Save and run again',
  scheduled: 'Save and run now',
};

/** `refresh` reloads the job, and `close` reloads it and closes the form. Both are asynchronous. */
export function PayloadForm({ job, path, messageCount, refresh, close }) {
  const [text, setText] = useState(() => pretty(job.payload ?? ''));
  const [version, setVersion] = useState(job.version); // null means the version that is currently displayed
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const [unconfirmed, setUnconfirmed] = useState(null); // the name of the button that was pressed
  const [choice, setChoice] = useState('');
  const input = useRef(null);
  useEffect(() => input.current.focus(), []);
  // An unchanged payload is not sent, because cluster version 4 starts the job over even if only whitespace differs.
  const isNew = useMemo(() => canonical(text) !== canonical(job.payload ?? ''), [text, job.payload]);
  const clearsState = isNew && job.resumeState !== undefined;
  const asksForChoice = isNew || job.state === 'succeeded';

  const save = async (button) => {
    const isWaiting = job.state === 'scheduled';
    const members = [
      isNew && `"payload":${compact(text)}`,
      clearsState && '"resumeState":null',
      button === 'run' && isWaiting && '"delayMs":0',
    ].filter(Boolean);
    const expected = version ?? job.version;
    let saved;
    setUnconfirmed(null);
    setBusy(true);
    try {
      if (members.length > 0) saved = await changeWithMessages('PATCH', path, members, isNew && choice, expected);
      if (button === 'run' && !isWaiting)
        await changeWithMessages('POST', `${path}/retry`, [], asksForChoice && choice, saved?.version ?? expected);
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
  const submit = async (event) => {
    event.preventDefault();
    try {
      jsonOf(text);
    } catch (problem) {
      return setError(problem.message);
    }
    if (!clearsState) return await save(event.submitter.name);
    setVersion(version ?? job.version); // the confirmation does not cover steps that finish later
    setUnconfirmed(event.submitter.name);
  };
  const run = runs[job.state];
  const dismiss = () => setUnconfirmed(null);
  return html`
    <form class="card fields" data-draft=${isNew ? '' : null} onSubmit=${submit}>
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
      ${asksForChoice && html`<${MessageChoice} count=${messageCount} choice=${choice} setChoice=${setChoice} />`}
      <div class="buttons">
        <button type="button" onClick=${close}>Cancel</button>
        <button name="save" class=${run ? '' : 'main'} disabled=${busy} formnovalidate=${!isNew}>Save</button>
        ${run && html`<button name="run" class="main" disabled=${busy}>${run}</button>`}
      </div>
    </form>
    ${unconfirmed && html`<${StartOverDialog} job=${job} confirm=${() => save(unconfirmed)} close=${dismiss} />`}`;
}
