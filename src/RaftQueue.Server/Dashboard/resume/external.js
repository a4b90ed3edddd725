// Completes or fails an external job, in place of the sender of its event.
import { html, useState } from '../lib/preact.js';
import { change } from '../api.js';
import { compact } from '../json.js';
import { Dialog } from '../parts.js';

/** The two forms. `toBody` returns the request for the entered text, and throws a SyntaxError if that is invalid JSON. */
const forms = {
  complete: {
    title: 'Complete this job?',
    text: 'The job will succeed, and the jobs that wait for it will receive its result.',
    label: 'Result (JSON, optional)',
    yes: 'Complete job',
    kind: 'main',
    toBody(text) {
      if (!text.trim()) return {};
      JSON.parse(text);
      return `{"result":${compact(text)}}`; // the text is sent as it is, because parsing rounds large numbers
    },
  },
  fail: {
    title: 'Fail this job?',
    text: 'The job will be dead. The jobs that wait for it will die too, unless they handle the failure.',
    label: 'Error',
    yes: 'Fail job',
    kind: 'danger',
    isRequired: true,
    toBody: (error) => ({ error }),
  },
};

/** An open form stays open if the job ends meanwhile, so that the cluster's response can explain why the input was not used. */
export function ExternalButtons({ job, path, refresh }) {
  const [form, setForm] = useState(null);
  return html`
    ${
      job.state === 'blocked' &&
      html`
      <button type="button" class="main" onClick=${() => setForm(forms.complete)}>Complete</button>
      <button type="button" class="danger" onClick=${() => setForm(forms.fail)}>Fail</button>`
    }
    ${form && html`<${Form} form=${form} path=${path} refresh=${refresh} close=${() => setForm(null)} />`}`;
}

function Form({ form, path, refresh, close }) {
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const submit = async (event) => {
    event.preventDefault();
    setBusy(true);
    try {
      await change('POST', `${path}/complete`, form.toBody(event.target.elements.completion.value));
      await refresh();
      close();
    } catch (problem) {
      const isInvalid = problem instanceof SyntaxError;
      if (!isInvalid && problem.status === undefined) throw problem;
      setError(isInvalid ? `Invalid JSON: ${problem.message}. Strings must be quoted, as in "hello".` : problem.message);
      setBusy(false);
    }
  };
  return html`
    <${Dialog} title=${form.title} close=${close} ignoresBackdrop>
      <p>${form.text}</p>
      <form class="fields" onSubmit=${submit}>
        <div class="field">
          <label for="completion">${form.label}</label>
          <textarea id="completion" rows="4" spellcheck=${false} required=${form.isRequired} onInput=${() => setError(null)}
            aria-invalid=${error ? 'true' : null} aria-describedby="completion-error"></textarea>
          <small id="completion-error">${error && html`<span class="alarm" role="alert">${error}</span>`}</small>
        </div>
        <div class="buttons">
          <button type="button" onClick=${close}>Go back</button>
          <button class=${form.kind} disabled=${busy}>${form.yes}</button>
        </div>
      </form>
    <//>`;
}
