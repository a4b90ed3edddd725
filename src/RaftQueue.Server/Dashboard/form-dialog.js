// A dialog whose form sends one request. It stays open with its input until that request has succeeded.
import { html, useState } from './lib/preact.js';
import { ApiError } from './api.js';
import { compact } from './json.js';
import { Dialog, Failure } from './parts.js';

/** Explains why a form was not accepted. */
export class FormError extends Error {}

/** An invalid value, with the same `errors` as a validation error of the API. */
export class FieldError extends FormError {
  /**
   * @param {string} pointer
   * @param {string} detail
   */
  constructor(pointer, detail) {
    super(detail);
    this.errors = [{ pointer, detail }];
  }
}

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

/** A hook for a form's requests. `attempt` runs one, and `error` is the reason why the last one was not accepted. */
export function useAttempt() {
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const clearError = () => setError(null);
  /** @param {() => Promise<unknown>} request */
  const attempt = async (request) => {
    clearError();
    setBusy(true);
    try {
      await request();
    } catch (problem) {
      if (!(problem instanceof ApiError || problem instanceof FormError)) throw problem;
      setError(problem);
    }
    setBusy(false);
  };
  return { error, busy, attempt, clearError };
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
  const { error, busy, attempt, clearError } = useAttempt();
  const send = (event) => {
    event.preventDefault();
    return attempt(async () => {
      await submit(Object.fromEntries(new FormData(event.target)));
      close();
    });
  };
  return html`
    <${Dialog} title=${title} close=${close}>
      <p>${text}</p>
      <form class="fields" onSubmit=${send} onInput=${clearError}>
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
