// Detects cluster problems from the status that one node reports, and recommends what to do about each.
import { capacityProblems } from './capacity.js';
import { count } from './format.js';

const unresponsiveAfterMs = 3000;
const dayMs = 86_400_000;
const list = new Intl.ListFormat('en');

// Explains the `problem` that a member of the cluster reports.
const problems = {
  no_leader: { reason: 'it knows no leader', advice: 'Check the network between it and the leader.' },
  behind: { reason: 'it is behind the leader', advice: 'Catch-up is automatic. If this persists, check its disk and CPU.' },
  state_unconfirmed: { reason: 'its state is in doubt', advice: 'Start any node that is down, so that a majority can decide.' },
  disk_stalled: { reason: 'its log disk is stalled', advice: 'Check its disk, and replace the disk if it does not recover.' },
  apply_stalled: { reason: 'it has stopped applying entries', advice: 'Check its disk and CPU.' },
  not_committing: { reason: 'writes are not being committed', advice: 'Check the disks of all nodes and the network.' },
  stray: { reason: 'it belongs to another cluster', advice: 'Keep its data, and follow the runbook to save its jobs.' },
  stopping: { reason: 'it is stopping', advice: 'Start it again when it has stopped.' },
};

/** Returns { reason, advice }. An open page can outlive an upgrade of the node, so the problem may be unknown. */
export const describeProblem = (problem) => problems[problem] ?? { reason: problem, advice: 'Check its log.' };

export const nodes = (members) => list.format(members.map((member) => `node ${member.id}`));

/** Whether a member is responsive. A hung member stays connected but sends nothing. */
export const isResponsive = (shard, member) =>
  member.reachable && member.problem !== 'silent' && !(shard.role === 'leader' && member.lagMs > unresponsiveAfterMs);

/** Whether a member is unreachable because it belongs to another cluster. A warning explains that, and no restart helps. */
export const isForeign = (cluster, member) =>
  !member.reachable && (cluster.warnings ?? []).some(({ code, node }) => code === 'other_cluster' && node === member.id);

/** Returns { title, advice, bad } for each problem. A problem that affects several shards is listed once. */
export function troubles(cluster) {
  const found = new Map();
  const add = (title, advice, bad = true) => found.set(title, { title, advice, bad });
  const here = `Node ${cluster.nodeId}`;
  for (const { code, message, advice } of cluster.warnings ?? []) add(message, advice, code !== 'setting_differs');
  const full = cluster.shards.flatMap(({ members }) => members.filter((member) => member.diskFull).map(({ id }) => id));
  for (const id of cluster.diskFull ? [cluster.nodeId, ...full] : full) {
    add(
      `The disk of node ${id} is full.`,
      'Free up disk space and the node will resume automatically. ' +
        (cluster.embeddedDirectory ? 'Until then, ' : 'If a majority of the disks are full, ') +
        'new jobs are rejected, but running jobs can still finish.',
    );
  }
  // NaN if there is no certificate.
  const days = Math.floor((new Date(cluster.peerCertificateExpiresAt).getTime() - Date.now()) / dayMs);
  if (days < 30) {
    add(
      days < 0
        ? `The certificate of node ${cluster.nodeId} has expired.`
        : `The certificate of node ${cluster.nodeId} expires in ${days === 1 ? 'a day' : `${days} days`}.`,
      'Other nodes reject connections with an expired certificate. ' +
        'Replace the files in the PeerTls setting. They are reloaded automatically.',
      days < 7,
    );
  }
  for (const shard of cluster.shards) {
    const scope = cluster.shards.length > 1 ? `shard ${shard.id}` : 'the cluster';
    if (shard.inDoubt) {
      add(
        `${here} has diverged: its state for ${scope} differs from another node's, and no majority agrees on either.`,
        'No requests are served until this is resolved. Start the node that is down, because its copy breaks the tie. ' +
          'If all nodes are running, they resolve this within a minute. Do not delete any data directory.',
      );
    }
    for (const member of shard.members.filter((member) => needsOwnNotice(cluster, shard, member))) {
      const { reason, advice } = describeProblem(member.problem);
      add(`Node ${member.id} is not ready: ${reason}.`, `${advice} Do not stop another node until it has recovered.`);
    }
    for (const trouble of [...availabilityProblems(cluster, shard, scope), ...recoveryProblems(shard, here)]) add(...trouble);
  }
  for (const trouble of capacityProblems(cluster)) add(...trouble);
  return [...found.values()];
}

/** Whether a member reports a problem that no other notice explains. */
function needsOwnNotice(cluster, shard, member) {
  if (!member.problem || !isResponsive(shard, member)) return false;
  if (member.problem === 'no_leader') return cluster.shards.every(({ leader }) => leader !== null);
  if (member.problem === 'state_unconfirmed') return member.id !== cluster.nodeId;
  return !(member.problem === 'behind' && member.role === 'learner');
}

function availabilityProblems(cluster, shard, scope) {
  const voters = shard.members.filter((member) => member.role === 'voter');
  const unresponsive = voters.filter((member) => !isResponsive(shard, member));
  const needed = Math.floor(voters.length / 2) + 1;
  const spare = voters.length - unresponsive.length - needed;
  const down = unresponsive.filter((member) => !isForeign(cluster, member));
  const start = down.length > 0 ? `Restart ${nodes(down)}, or restore the network between the nodes. ` : '';
  if (spare < 0) {
    return [
      [
        `Quorum lost: ${nodes(unresponsive)} ${unresponsive.length > 1 ? 'are' : 'is'} not responding.`,
        `${start}Until ${needed} of ${voters.length} nodes can reach each other, no job can be enqueued, leased or finished. ` +
          'Acknowledged writes are safe.',
      ],
    ];
  }
  const found = [];
  if (shard.leader === null)
    found.push([
      `There is no leader for ${scope}.`,
      'An election normally takes about a second. If this persists, check the node logs.',
    ]);
  if (down.length > 0) {
    const healthy = voters.filter((member) => isResponsive(shard, member) && !member.problem).length;
    found.push([
      `${nodes(down).replace('n', 'N')} ${down.length > 1 ? 'are' : 'is'} not responding.`,
      `${start}Catch-up is automatic. ` +
        (healthy < needed
          ? 'Requests may fail, because the healthy nodes are not a majority.'
          : 'The other nodes continue to serve requests' +
            `${healthy === needed ? ', but one more failure will make the cluster unavailable' : ''}.`),
    ]);
  }
  const learners = shard.members.filter((member) => member.role === 'learner');
  if (learners.length > 0)
    found.push([
      `${nodes(learners).replace('n', 'N')} ${learners.length > 1 ? 'are' : 'is'} catching up.`,
      'A learner does not count toward the quorum until it has caught up. No action is needed.',
      false,
    ]);
  return found;
}

/** Reports the data that this node is recovering from its peers. */
function recoveryProblems(shard, here) {
  const found = [];
  const pages = ({ from, pagesDone, pagesNeeded }) =>
    `${from ? ` from node ${from}` : ''}: ${count(pagesDone)} of ${count(pagesNeeded)} pages`;
  if (shard.transfer) {
    found.push([
      `${here} is fetching a checkpoint.`,
      shard.transfer.phase === 'noSpace'
        ? 'There is not enough disk space. Free up space and the transfer will restart automatically.'
        : `Received${pages(shard.transfer)}. If the transfer stalls, check that the other nodes are reachable.`,
      shard.transfer.phase === 'noSpace',
    ]);
  }
  if (shard.repair)
    found.push([
      `${here} is repairing corrupted pages.`,
      `Received${pages(shard.repair)}. If this happens again, replace the node's disk.`,
    ]);
  if (shard.logIncomplete)
    found.push([
      `${here} lost part of its log to corruption.`,
      'It cannot lead until it recovers the entries from its peers. If there is no leader, start the node that is down.',
    ]);
  return found;
}
