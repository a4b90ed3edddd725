// Signing in and out, and the banners shown above every view while the node or the cluster has a problem. If the node fails, the
// dashboard redirects to another node that the browser can reach.
import { html, useEffect, useState } from './lib/preact.js';
import { to } from './address.js';
import { ApiError, connection, describeToken, get, signIn, signOut, useLive } from './api.js';
import { hasDraft } from './drafts.js';
import { Action, Dialog, Failure, breakable, setTabTitle } from './parts.js';
import { hasRole, isRestricted, may, session } from './session.js';
import { troubles } from './troubles.js';

const failoverDelayMs = 3000;
const probeTimeoutMs = 2000;

export function Connection({ view, cluster }) {
  return html`
    ${connection.unreachableSince && html`<${UnreachableBanner} since=${connection.unreachableSince} cluster=${cluster} />`}
    ${
      !connection.unreachableSince &&
      cluster &&
      view !== 'cluster' &&
      troubles(cluster)
        .filter((trouble) => trouble.bad)
        .map(
          (trouble) => html`
      <p key=${trouble.title} class="notice bad" role="status">${trouble.title} <a href=${to('cluster')}>View details</a></p>`,
        )
    }`;
}

const loopback = ['localhost', '127.0.0.1', '[::1]'];

/**
 * Whether the browser reaches the nodes at the addresses that they advertise in the cluster. Behind a proxy or a container's port
 * mapping it does not, and links to those addresses would be broken.
 */
function isDirect(cluster) {
  const own = new URL(cluster.shards[0].members.find((member) => member.id === cluster.nodeId)?.http ?? 'none:');
  const isSameHost =
    own.hostname === location.hostname || (loopback.includes(own.hostname) && loopback.includes(location.hostname));
  return isSameHost && own.protocol === location.protocol && own.port === location.port;
}

const sameViewAt = (member) => new URL(location.hash || '#/', member.http).href;

/** A link to the current view on another member, or plain text if the browser cannot reach the members directly. */
export const ViewAt = ({ cluster, member, children }) =>
  isDirect(cluster) ? html`<a href=${sameViewAt(member)}>${children}</a>` : html`<span>${children}</span>`;

/** The other members to which the browser could fail over, starting with the leader. */
function successors(cluster) {
  if (!cluster || !isDirect(cluster)) return [];
  const [{ members, leader }] = cluster.shards;
  return members
    .filter((member) => member.id !== cluster.nodeId && member.reachable && !['silent', 'stray'].includes(member.problem))
    .sort((one, other) => Number(other.id === leader) - Number(one.id === leader));
}

/** Whether the browser can load a member's dashboard. Its icon is all that the content security policy lets this page request. */
const responds = (member) =>
  new Promise((resolve) => {
    const icon = new Image();
    icon.onload = () => resolve(true);
    icon.onerror = () => resolve(false);
    icon.src = new URL(`assets/icon.svg?${Date.now()}`, member.http).href; // the query bypasses the browser's cache
    setTimeout(() => resolve(false), probeTimeoutMs);
  });

/** Whether a redirect would discard something. The field of the job filter is valid only if it has text. */
const isInUse = () => hasDraft() || document.querySelector('dialog[open], .filter input:required:valid') !== null;

function UnreachableBanner({ since, cluster }) {
  const [other, setOther] = useState(null);
  useEffect(() => {
    let isShown = true;
    const check = async () => {
      try {
        await get('cluster'); // the node may have recovered, which removes the banner
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.status !== 0) return;
        const candidates = successors(cluster);
        const found = candidates[(await Promise.all(candidates.map(responds))).indexOf(true)];
        if (!isShown) return;
        setOther(found);
        if (found && !isInUse()) location.replace(sameViewAt(found));
        else timer = setTimeout(check, failoverDelayMs);
      }
    };
    let timer = setTimeout(check, Math.max(0, since + failoverDelayMs - Date.now()));
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, [since, cluster]);
  const link = other && html`<a href=${sameViewAt(other)} target="_blank">node ${other.id}</a>`;
  return html`
    <p class="notice bad" role="alert">${cluster ? `Node ${cluster.nodeId}` : 'This node'} is not responding. ${
      !other
        ? 'The data shown may be out of date. Check your network, or open the dashboard on another node.'
        : isInUse()
          ? html`This page stays open to keep your input. You can open ${link} in another tab.`
          : html`Redirecting to ${link}…`
    }</p>`;
}

/** Names the application and its environment, or the cluster, in the navigation and in the browser tab. */
export function Site({ cluster }) {
  const application = useLive(session?.user ? 'application' : null, 30_000).data;
  const clusterName = cluster?.embeddedDirectory ? null : cluster?.clusterId;
  const site = application ? `${application.name} (${application.environment})` : clusterName;
  const isProduction = application?.environment.toLowerCase() === 'production';
  useEffect(() => setTabTitle({ site }), [site]);
  return html`
    <div class="site">
      ${
        application &&
        html`<span><strong>${breakable(application.name)}</strong> <span
          class="badge ${isProduction ? 'production' : ''}">${application.environment}</span></span>`
      }
      ${clusterName && html`<span>Cluster <strong>${clusterName}</strong></span>`}
      ${application?.url && html`<a href=${application.url}>Back to application</a>`}
    </div>`;
}

/** Explains why there are no controls. */
const ReadOnly = () =>
  html`<small><span class="badge">Read-only</span> ${
    session.user ? 'The application has not granted you permission to make changes.' : 'Changes require the operate role.'
  }</small>`;

/** Shows the signed-in token and its permissions. It is absent on a cluster that requires no token. */
export const Account = () =>
  (session?.user ?? session?.token) &&
  html`
  <div class="account" role="group" aria-label="Account">
    <p>Signed in as <strong>${session.user ?? session.token}</strong>
      <small>${session.roles.join(', ')} on ${isRestricted() ? session.queues.join(', ') : 'all queues'}${
        session.payloads ? '' : '; payloads hidden'
      }</small>
      ${!may('operate') && !may('complete') && html`<${ReadOnly} />`}</p>
    ${session.signedIn && html`<${Action} press=${signOut}>Sign out<//>`}
  </div>`;

const cannotRead = { message: 'This token does not have the read role, which the dashboard requires. Use another token.' };

export function SignIn() {
  const [value, setValue] = useState('');
  const [error, setError] = useState(
    session &&
      (hasRole(session, 'read')
        ? { message: 'Your session has ended. You signed out, or the session or its token has expired or was revoked.' }
        : cannotRead),
  );
  const use = async (event) => {
    event.preventDefault();
    try {
      if (hasRole(await describeToken(value.trim()), 'read')) await signIn(value.trim());
      else setError(cannotRead);
    } catch (failure) {
      if (!(failure instanceof ApiError)) throw failure;
      setError(failure.status === 401 ? { message: 'Invalid token. It may have expired or been revoked.' } : failure);
    }
  };
  return html`
    <${Dialog} title="Authentication required">
      <form onSubmit=${use} class="sheet">
        <${Failure} error=${error} />
        <label>Token<input type="password" autocomplete="current-password" required value=${value}
          onInput=${(event) => setValue(event.target.value)} /></label>
        <small>Enter a token with the <code>read</code> role, or the nodes' <code>AdminToken</code> setting. You stay signed
          ${' '}in for 12 hours, or until you sign out or close the browser.</small>
        <div class="buttons"><button class="main">Sign in</button></div>
      </form>
    <//>`;
}
