// The tokens view: lists, creates, rotates and revokes tokens.
import { html, useState } from '../lib/preact.js';
import { changeOnce, getAll, useLive } from '../api.js';
import { Action, Dialog, Empty, Failure, Heading, Time, unavailableNotice } from '../parts.js';
import { session } from '../session.js';
import { SecretDialog, TokenForm } from '../token-form.js';

const isExpired = ({ expiresAt }) => Date.parse(expiresAt) <= Date.now();

export function Tokens() {
  const unavailable = unavailableNotice('Tokens');
  // Each request for the list is an audit entry, so it is rarely repeated.
  const { data: tokens, error, refresh } = useLive(unavailable ? null : 'tokens', 60_000, getAll);
  const [edited, setEdited] = useState(undefined); // the token being rotated, or null for a new one
  const [issued, setIssued] = useState(null);
  const [unconfirmed, setUnconfirmed] = useState(null); // the path of a revocation whose outcome is unknown
  const created = (response) => {
    setEdited(undefined);
    setIssued(response);
    refresh();
  };
  const revoke = async (path) => {
    try {
      await changeOnce('DELETE', path);
    } catch (problem) {
      if (!problem.isOutcomeUnknown) throw problem;
      setUnconfirmed(path);
    }
    await refresh();
  };
  return html`
    <${Heading} title="Tokens">${
      tokens && html`<button type="button" class="main" onClick=${() => setEdited(null)}>New token</button>`
    }<//>
    ${unavailable || html`<${Failure} error=${error} />`}
    ${!unavailable && !tokens && !error && html`<${Empty}>Loading…<//>`}
    ${
      tokens?.length === 0 &&
      html`<${Empty}>No tokens yet. A token gives an application or a person access to specific queues.<//>`
    }
    ${
      tokens?.length > 0 &&
      html`
      <div class="scroll" tabindex="0" role="region" aria-label="All tokens"><table class="cards tokens">
        <thead><tr>
          <th>Token</th><th>Roles</th><th>Queues</th><th>Created</th><th>Expires</th><th>Last used</th><td></td>
        </tr></thead>
        ${tokens.map((token) => html`<${Token} key=${token.name} token=${token} rotate=${setEdited} revoke=${revoke} />`)}
      </table></div>`
    }
    ${
      edited !== undefined &&
      html`<${TokenForm} token=${edited} taken=${(tokens ?? []).map((token) => token.name)}
      created=${created} close=${() => setEdited(undefined)} />`
    }
    ${issued && html`<${SecretDialog} name=${issued.name} secret=${issued.token} close=${() => setIssued(null)} />`}
    ${unconfirmed && html`<${Unconfirmed} path=${unconfirmed} close=${() => setUnconfirmed(null)} />`}`;
}

/** One row for each of a token's secrets. */
function Token({ token, rotate, revoke }) {
  const { name, older } = token;
  const own = name === session.token ? ' You are signed in with this token and may be signed out.' : '';
  const button = (text, query, title, remaining = '') => html`
    <${Action} key=${text} kind="danger" label="${text}: ${name}"
      press=${() => revoke(`tokens/${encodeURIComponent(name)}${query}`)} question=${{
        title,
        text: `Clients that use it lose access immediately. This cannot be undone.${remaining}${own}`,
        yes: 'Revoke',
      }}>${text}<//>`;
  const revokeOne = (which, other, secret) =>
    button(
      `Revoke ${which}`,
      `?${which}=true`,
      `Revoke the ${which} secret of ${name}?`,
      ` The ${other} secret ${isExpired(secret) ? 'has expired' : 'stays valid'}.`,
    );
  return html`
    <tbody>
      <${Secret} secret=${token} title=${html`<strong>${name}</strong> ${older && html`<small>newer secret</small>`}`}>
        ${
          (!older || isExpired(older) || isExpired(token)) &&
          html`<button type="button" aria-label="Rotate ${name}" onClick=${() => rotate(token)}>Rotate</button>`
        }
        ${older && revokeOne('newer', 'older', older)}
        ${
          older
            ? button('Revoke all', '', `Revoke the token ${name} with both secrets?`)
            : button('Revoke', '', `Revoke the token ${name}?`)
        }
      <//>
      ${
        older &&
        html`<${Secret} secret=${older}
        title=${html`${name} <small>older secret</small>`}>${revokeOne('older', 'newer', token)}<//>`
      }
    </tbody>`;
}

function Secret({ secret, title, children }) {
  const { roles, queues, payloads, createdAt, expiresAt, lastUsedAt } = secret;
  return html`
    <tr>
      <td data-label="Token"><span>${title}</span></td>
      <td data-label="Roles"><span>${roles.join(', ')} ${
        payloads && !roles.includes('admin') && html`<small>with payloads</small>`
      }</span></td>
      <td data-label="Queues">${queues.includes('*') ? 'All' : queues.join(', ')}</td>
      <td data-label="Created"><${Time} at=${createdAt} /></td>
      <td data-label="Expires">${
        !expiresAt
          ? 'Never'
          : isExpired(secret)
            ? html`<span class="alarm">Expired <${Time} at=${expiresAt} /></span>`
            : html`<${Time} at=${expiresAt} />`
      }</td>
      <td data-label="Last used">${lastUsedAt ? html`<${Time} at=${lastUsedAt} />` : 'Never'}</td>
      <td class="actions"><div class="buttons">${children}</div></td>
    </tr>`;
}

/** A secret can disappear from the list before all nodes refuse it, so only a repeated request confirms the revocation. */
function Unconfirmed({ path, close }) {
  const repeat = async () => {
    try {
      await changeOnce('DELETE', path);
    } catch (problem) {
      if (problem.code !== 'not_found' && problem.code !== 'wrong_state') throw problem; // the first request took effect
    }
    close();
  };
  return html`
    <${Dialog} title="Revocation not confirmed">
      <p>Some nodes may still accept the secret, even if it is no longer listed. Repeat the request until it succeeds.</p>
      <div class="buttons"><button type="button" onClick=${close}>Close</button><${Action} kind="main"
        press=${repeat}>Repeat<//></div>
    <//>`;
}
