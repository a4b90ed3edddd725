// The cluster view: the status of each node, as reported by the node that serves the dashboard.
import { html } from '../lib/preact.js';
import { connection, useLive } from '../api.js';
import { Capacity, capacityProblems } from '../capacity.js';
import { ViewAt } from '../connection.js';
import { count, duration } from '../format.js';
import { Empty, Failure, Heading } from '../parts.js';
import { describeProblem, isForeign, isResponsive, troubles } from '../troubles.js';

export function Cluster() {
  const { data: cluster, error } = useLive('cluster', 1000);
  if (!cluster) {
    return html`<${Heading} title="Cluster" />${error ? html`<${Failure} error=${error} />` : html`<${Empty}>Loading…<//>`}`;
  }
  const found = troubles(cluster);
  const isEmbedded = cluster.embeddedDirectory !== undefined;
  const isLost = connection.unreachableSince !== null;
  return html`
    <${Heading} title="Cluster">${
      !isEmbedded &&
      html`<span
      class="quiet">${cluster.clusterId}, cluster version ${cluster.clusterVersion ?? 'unknown'},
      ${' '}as seen by node ${cluster.nodeId}</span>`
    }<//>
    <div role="status">
      ${found.map(
        ({ title, advice, bad }) =>
          html`<p key=${title} class=${bad ? 'notice bad' : 'notice'}><strong>${title}</strong> ${advice}</p>`,
      )}
      ${
        found.length === capacityProblems(cluster).length &&
        !isLost &&
        html`<p class="notice good">
        <strong>${isEmbedded ? 'The node is running.' : 'All nodes are responding.'}</strong>${found.length === 0 && ' No action is needed.'}</p>`
      }
    </div>
    ${isEmbedded ? html`<${EmbeddedNode} cluster=${cluster} />` : cluster.shards.map((shard) => html`<${Shard} key=${shard.id} cluster=${cluster} shard=${shard} isLost=${isLost} />`)}
    <${Capacity} cluster=${cluster} />`;
}

const EmbeddedNode = ({ cluster }) => html`
  <section class="card" aria-labelledby="embedded">
    <h2 id="embedded">One node inside the application</h2>
    <p><strong>Jobs are not replicated.</strong> Keep this directory across deployments, and back it up.</p>
    <dl>
      <dt>Directory</dt><dd><code>${cluster.embeddedDirectory}</code></dd>
      <dt>Version</dt><dd>${cluster.version}</dd>
    </dl>
  </section>`;

/** `isLost` is true if the node that serves the dashboard has stopped responding. */
function Shard({ cluster, shard, isLost }) {
  const leader = shard.members.find((member) => member.id === shard.leader);
  const prefix = cluster.shards.length > 1 ? `Shard ${shard.id}: ` : '';
  const title = `${prefix}${leader ? `node ${leader.id} is the leader` : 'no leader'}`;
  return html`
    <section class="card" aria-label=${title}>
      <h2>${title.replace(/^n/, 'N')}</h2>
      <p class="quiet">Term ${count(shard.term)}, commit index ${count(shard.commitIndex)}.
        ${' '}${
          leader &&
          leader.id !== cluster.nodeId &&
          html`Only the leader reports replication lag: <${ViewAt}
          cluster=${cluster} member=${leader}>view on node ${leader.id}<//>.`
        }</p>
      <ul class="nodes">${shard.members.map(
        (member) => html`<${Node} key=${member.id} cluster=${cluster} shard=${shard} member=${member} isLost=${isLost} />`,
      )}</ul>
    </section>`;
}

function Node({ cluster, shard, member, isLost }) {
  const isOwn = member.id === cluster.nodeId;
  const isUnresponsive = isOwn ? isLost : !isResponsive(shard, member);
  const role =
    member.id === shard.leader
      ? 'leader'
      : member.role === 'learner'
        ? 'learner'
        : isOwn && shard.role === 'candidate'
          ? 'candidate'
          : 'follower';
  const absence = isForeign(cluster, member) ? 'in another cluster' : 'not responding';
  const look = isUnresponsive
    ? 'silent'
    : isOwn && shard.inDoubt
      ? 'differs'
      : member.problem && role !== 'learner'
        ? 'unready'
        : role;
  return html`
    <li class="node ${look}">
      <span class="disc" aria-hidden="true">${member.id}</span>
      <div>
        <strong>Node ${member.id}</strong> <span
          class="state ${look}">${{ silent: absence, differs: 'diverged' }[look] ?? role}</span>
        <div>${
          isUnresponsive
            ? html`<span class="alarm">${member.lagMs > 0 ? `No response for ${duration(member.lagMs)}` : 'Unreachable'}</span>`
            : look === 'unready'
              ? html`<span class="alarm">Not ready: ${describeProblem(member.problem).reason}</span>`
              : progress(shard, member, isOwn)
        }</div>
        <small>${
          isOwn
            ? 'Serving this dashboard'
            : html`<${ViewAt} cluster=${cluster} member=${member}>${member.http.replace(/\/$/, '')}<//>`
        }</small>
        ${member.peer && html`<div><small>Peer address ${member.peer}</small></div>`}
        ${member.version && html`<div><small>Version ${member.version}</small></div>`}
      </div>
    </li>`;
}

/** Describes a member's replication progress. */
function progress(shard, member, isOwn) {
  if (!isOwn && shard.role !== 'leader') return 'Reachable';
  if (shard.leader === null) return 'Waiting for a leader';
  const behind = shard.commitIndex - (isOwn ? shard.appliedIndex : member.matchIndex);
  if (behind > 0) return `Behind by ${count(behind)} ${behind === 1 ? 'entry' : 'entries'}`;
  return isOwn ? 'Up to date' : `Up to date, seen ${duration(member.lagMs)} ago`;
}
