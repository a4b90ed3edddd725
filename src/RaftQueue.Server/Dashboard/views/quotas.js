// The quotas view: the usage of each quota, and a form with which an administrator creates or edits one.
import { html, useState } from '../lib/preact.js';
import { change, getAll, useLive } from '../api.js';
import { count } from '../format.js';
import { Action, Dialog, Empty, Failure, Heading } from '../parts.js';
import { may } from '../session.js';

const pathOf = (pattern) => `quotas/${encodeURIComponent(pattern)}`;
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'].map((name, power) => ({ name, bytes: 1024 ** power }));

function size(bytes) {
  const unit = units.findLast((one) => bytes >= one.bytes) ?? units[0];
  return `${(bytes / unit.bytes).toLocaleString(undefined, { maximumFractionDigits: 1 })} ${unit.name}`;
}

export function Quotas() {
  const { data: quotas, error, refresh } = useLive('quotas', 2000, getAll);
  const [edited, setEdited] = useState(null); // an empty object for a new quota
  const close = () => setEdited(null);
  const saved = async () => {
    await refresh();
    close();
  };
  return html`
    <${Heading} title="Quotas">
      ${may('admin') && quotas && html`<button type="button" class="main" onClick=${() => setEdited({})}>New quota</button>`}
    <//>
    <${Failure} error=${error} />
    ${!quotas && !error && html`<${Empty}>Loading…<//>`}
    ${
      quotas?.length === 0 &&
      html`<${Empty}>No quotas. A quota limits the number and the total size of the queues that match a pattern.<//>`
    }
    ${
      quotas?.length > 0 &&
      html`
      <div class="scroll"><table class="cards quotas">
        <thead><tr><th>Pattern</th><th>Queues</th><th>Size</th><td></td></tr></thead>
        <tbody>${quotas.map(
          (quota) => html`<${Row} key=${quota.pattern} quota=${quota} edit=${() => setEdited(quota)} refresh=${refresh} />`,
        )}</tbody>
      </table></div>
      <p class="quiet">New work that does not fit is rejected. Finished and dead jobs count until they are removed.</p>`
    }
    ${
      edited &&
      html`<${Dialog} title=${edited.pattern ? `Edit the quota ${edited.pattern}` : 'New quota'} close=${close}>
      <${Form} quota=${edited} taken=${quotas?.map((quota) => quota.pattern) ?? []} saved=${saved} cancel=${close} /><//>`
    }`;
}

/** The thresholds of the bar are those of the alerts. */
function Usage({ label, used, max, format }) {
  if (max === undefined) return html`<div class="usage"><span>${format(used)}</span><span class="quiet">no limit</span></div>`;
  const share = max === 0 ? 1 : used / max;
  return html`
    <div class="usage">
      <span>${format(used)} of ${format(max)}</span>
      ${share > 0.99 ? html`<span class="alarm">full</span>` : html`<span class="quiet">${Math.floor(share * 100)}%</span>`}
      <meter aria-label=${label} value=${share} low="0.8" high="0.99" optimum="0" />
    </div>`;
}

function Row({ quota: { pattern, maxQueues, maxBytes, used }, edit, refresh }) {
  const remove = async () => {
    await change('DELETE', pathOf(pattern));
    await refresh();
  };
  const question = {
    title: `Delete the quota ${pattern}?`,
    text: 'Its queues can then grow until another quota or the capacity of the cluster is reached.',
    yes: 'Delete quota',
  };
  return html`
    <tr>
      <td data-label="Pattern"><strong>${pattern}</strong></td>
      <td data-label="Queues"><${Usage} label="Queues of ${pattern}" used=${used.queues} max=${maxQueues} format=${count} /></td>
      <td data-label="Size"><${Usage} label="Size of ${pattern}" used=${used.bytes} max=${maxBytes} format=${size} /></td>
      <td class="actions">${
        may('admin') &&
        html`<div class="buttons">
        <button type="button" aria-label="Edit ${pattern}" onClick=${edit}>Edit</button>
        <${Action} kind="danger" label="Delete ${pattern}" press=${remove} question=${question}>Delete<//></div>`
      }</td>
    </tr>`;
}

function Form({ quota: { pattern, maxQueues, maxBytes }, taken, saved, cancel }) {
  const [error, setError] = useState(null);
  // The largest unit that represents the size exactly, so that saving the form does not round it.
  const unit = maxBytes ? units.findLast((one) => maxBytes % one.bytes === 0) : units[3];
  const save = async (event) => {
    event.preventDefault();
    const fields = event.target.elements;
    const number = (field, factor = 1) => (fields[field].value === '' ? undefined : Math.round(fields[field].value * factor));
    const target = pattern ?? fields.pattern.value.trim();
    const body = { maxQueues: number('maxQueues'), maxBytes: number('size', Number(fields.unit.value)) };
    try {
      if (!pattern && taken.includes(target)) throw new Error(`The quota ${target} already exists.`);
      if ((body.maxQueues ?? body.maxBytes) === undefined) throw new Error('Enter a number of queues, a size or both.');
      await change('PUT', pathOf(target), body);
      await saved();
    } catch (problem) {
      setError(problem);
    }
  };
  return html`
    <form class="sheet limits" onSubmit=${save}>
      <${Failure} error=${error} isForm />
      ${
        !pattern &&
        html`<label>Pattern <input name="pattern" required />
        <small>A queue name, or a prefix followed by *. The matching queues share the quota.</small></label>`
      }
      <label>Max queues <input name="maxQueues" type="number" min="0" defaultValue=${maxQueues} placeholder="no limit" /></label>
      <div class="pair">
        <label>Max size <input name="size" type="number" min="0" step="any" placeholder="no limit"
          defaultValue=${maxBytes && maxBytes / unit.bytes} /></label>
        <label>Unit<select name="unit">${units.map(
          (one) => html`<option key=${one.name} value=${one.bytes} defaultSelected=${one === unit}>${one.name}</option>`,
        )}</select></label>
      </div>
      <div class="buttons"><button type="button" onClick=${cancel}>Cancel</button><button class="main">Save</button></div>
    </form>`;
}
