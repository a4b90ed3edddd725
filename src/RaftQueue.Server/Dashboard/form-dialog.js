// A dialog whose form sends one request. It stays open with its input until that request has succeeded.
import { html, useState } from './lib/preact.js';
import { ApiError } from './api.js';
import { compact } from './json.js';
import { Dialog, Failure } from './parts.js';

/** Explains why a form was not accepted. */
export class FormError extends Error {}

/**
 * Validates JSON and returns it as compact text, because parsing rounds large numbers.
 *
 * @param {string} text
 */
export function jsonOf(text) {
  try {
    JSON.parse(text);
  } catch (problem) {
    throw new FormError(`Invalid JSON: ${problem.message}. Strings must be quoted, as in "hello".`, { cause: problem });
  }
  return compact(text);
}

/**
 * @param {object} props
 * @param {string} props.title
 * @param {string} props.text
 * @param {string} props.yes the label of the button that submits the form
 * @param {'main' | 'danger'} [props.kind]
 * @param {(values: Record<string, any>) => Promise<unknown>} props.submit receives the text of each named field
 * @param {() => void} props.close
 * @param {unknown} props.children the fields
 */
export function FormDialog({ title, text, yes, kind = 'main', submit, close, children }) {
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const send = async (event) => {
    event.preventDefault();
    setError(null);
    setBusy(true);
    try {
      await submit(Object.fromEntries(new FormData(event.target)));
      close();
    } catch (problem) {
      if (!(problem instanceof ApiError || problem instanceof FormError)) throw problem;
      setError(problem);
      setBusy(false);
    }
  };
  return html`
    <${Dialog} title=${title} close=${close}>
      <p>${text}</p>
      <form class="fields" onSubmit=${send} onInput=${() => setError(null)}>
        ${children}
        <${Failure} error=${error} isForm />
        <div class="buttons">
          <button type="button" onClick=${close}>Go back</button>
          <button class=${kind} disabled=${busy}>${yes}</button>
        </div>
      </form>
    <//>`;
}

/**
 * A button that opens a `FormDialog`, which receives the other properties. An open form stays open if the button is no longer
 * offered, so that the cluster's response can explain why the input cannot be used.
 *
 * @param {{ name: string, isOffered: boolean, look?: string, form: Record<string, unknown> }} props
 */
export function FormButton({ name, isOffered, look = 'plain', ...form }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    ${isOffered && html`<button type="button" class=${look} onClick=${() => setOpen(true)}>${name}</button>`}
    ${isOpen && html`<${FormDialog} ...${form} close=${() => setOpen(false)} />`}`;
}

/**
 * A labelled control. Its initial value is fixed, so that a refresh behind the form changes nothing.
 *
 * @param {{ label: string, name: string, hint?: string, as?: string, initial?: string | number }} props and any attributes
 */
export function Field({ label, name, hint, as = 'input', initial, ...attributes }) {
  const [value] = useState(initial);
  const id = `field-${name}`;
  return html`
    <div class="field">
      <label for=${id}>${label}</label>
      <${as} id=${id} name=${name} defaultValue=${value} spellcheck=${false} aria-describedby=${hint && `${id}-hint`}
        ...${attributes} />
      ${hint && html`<small id="${id}-hint">${hint}</small>`}
    </div>`;
}
