// Decodes the arguments of a Celery task. Its payload is a JSON message, usually in Base64, whose body is encoded again.
import { html, useMemo } from '../lib/preact.js';
import { inside, pretty } from '../json.js';

const fromBase64 = (text) => new TextDecoder().decode(Uint8Array.from(atob(text), (character) => character.charCodeAt(0)));

/** Shows the characters that Python escapes. The JSON is processed as text, so that large numbers stay exact. */
const readable = (json) => pretty(json.trim()).replace(/"(?:[^"\\]|\\.)*"/g, (text) => JSON.stringify(JSON.parse(text)));

/** Returns the task's arguments as text, or null if the payload is not a Celery message. */
function decode(payload) {
  try {
    const value = JSON.parse(payload);
    const message = typeof value === 'string' ? JSON.parse(value.startsWith('{') ? value : fromBase64(value)) : value;
    const { headers, properties, body } = message ?? {};
    if (typeof headers?.task !== 'string' || !headers.id || !properties || typeof body !== 'string') return null;
    if (message['content-type'] !== 'application/json' || headers.compression) {
      return { args: headers.argsrepr, kwargs: headers.kwargsrepr, isSummary: true };
    }
    const [args, kwargs] = inside(properties.body_encoding === 'base64' ? fromBase64(body) : body);
    return kwargs ? { args: readable(args[1]), kwargs: readable(kwargs[1]) } : null;
  } catch (error) {
    if (error instanceof SyntaxError || error.name === 'InvalidCharacterError') return null; // not JSON, or not Base64
    throw error;
  }
}

export function CeleryTask({ payload }) {
  const task = useMemo(() => (payload ? decode(payload) : null), [payload]);
  if (!task) return null;
  const part = (title, text) =>
    typeof text === 'string' && html`<span class="quiet">${title}</span><pre tabindex="0" aria-label=${title}>${text}</pre>`;
  return html`
    <section class="card">
      <h2>Celery arguments ${
        task.isSummary && html`<small>as summarized by the sender, because the body is not plain JSON</small>`
      }</h2>
      ${part('Positional arguments', task.args)}
      ${part('Keyword arguments', task.kwargs)}
    </section>`;
}
