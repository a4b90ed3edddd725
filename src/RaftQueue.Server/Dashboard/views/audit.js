// The audit view: privileged and denied requests, newest first.
import { html } from '../lib/preact.js';
import { to } from '../address.js';
import { useLive } from '../api.js';
import { dateTime } from '../format.js';
import { Empty, Failure, Heading, unavailableNotice } from '../parts.js';

const pageSize = 50;

export function Audit({ address }) {
  const cursor = address.filter.get('cursor');
  const unavailable = unavailableNotice('Audit records');
  const { data, error } = useLive(
    unavailable ? null : `audit?limit=${pageSize}${cursor ? `&cursor=${encodeURIComponent(cursor)}` : ''}`,
    5000,
  );
  return html`
    <${Heading} title="Audit"><span class="quiet">The last 10,000 privileged and denied requests, newest first</span><//>
    ${unavailable || html`<${Failure} error=${error} />`}
    ${!unavailable && !data && !error && html`<${Empty}>Loading…<//>`}
    ${data?.entries.length === 0 && html`<${Empty}>${cursor ? 'No older actions.' : 'No actions have been recorded yet.'}<//>`}
    ${
      data?.entries.length > 0 &&
      html`
      <div class="scroll" tabindex="0" role="region" aria-label="Actions"><table class="cards audit">
        <thead><tr><th>Time</th><th>Token</th><th>Action</th><th>From</th><th>Outcome</th></tr></thead>
        <tbody>${data.entries.map((entry) => html`<${Row} key=${entry.id} ...${entry} />`)}</tbody>
      </table></div>`
    }
    <nav class="buttons" aria-label="Pages">
      ${cursor && html`<a class="button" href=${to('audit')}>First page</a>`}
      ${data?.next && html`<a class="button" href=${to('audit', '', { cursor: data.next })}>Next page</a>`}
    </nav>`;
}

const Row = ({ at, token, user, role, action, detail, address, protocol, outcome, count }) => html`
  <tr>
    <td data-label="Time"><time datetime=${at}>${dateTime(at)}</time></td>
    <td data-label="Token"><span>${user ?? token ?? 'No token'} ${user && token && html`<small>through ${token} </small>`}${role && html`<small>as ${role}</small>`}</span></td>
    <td data-label="Action"><span><code>${action}</code>
      ${count && `(${count} times) `}${detail && html`<small>${detail}</small>`}</span></td>
    <td data-label="From"><span>${address ?? 'Unknown'} <small>${protocol}</small></span></td>
    <td data-label="Outcome"><span class="state ${outcome === 'ok' ? 'succeeded' : 'failed'}">${outcome}</span></td>
  </tr>`;
