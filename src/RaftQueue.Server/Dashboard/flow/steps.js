// Finds the failed steps of a flow, and reduces the flow to a graph that is small enough to read.

const maxSimilar = 3; // more jobs of one type on one level are folded
const maxPerLevel = 5;
const maxLevels = 12; // in a longer flow, runs of levels are folded
const minFoldedLevels = 3;
const maxPinnedFailures = 4;

const hasEndedBadly = (job) => job?.state === 'dead' || job?.state === 'cancelled';

/** Whether the job died and was then moved, usually to a dead letter queue. It cannot be retried. */
export const hasMoved = (job) => job.state === 'cancelled' && job.reason !== undefined && job.reason !== 'dependency';

/**
 * Returns the jobs that failed themselves. A job that died with a dependency resumes when that dependency is retried, so it is
 * included only if none of its dependencies in the flow is dead or cancelled. A moved job is replaced by its copy, if that is
 * in the flow.
 */
export function failedSteps(jobs) {
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const isConsequence = (job) => job.reason === 'dependency' && job.dependsOn?.some((id) => hasEndedBadly(byId.get(id)));
  return jobs.filter((job) => (hasMoved(job) && !job.copy) || (job.state === 'dead' && !isConsequence(job)));
}

/** Returns the IDs of the jobs that their own parent waits for. */
export function awaitedChildren(jobs) {
  const parents = new Map(jobs.map((job) => [job.id, job.parent]));
  return new Set(jobs.flatMap((job) => job.dependsOn?.filter((id) => parents.get(id) === job.id) ?? []));
}

/** A parent's wait for its own child is left out, because it would form a cycle with the link from the parent. */
function predecessorsIn(jobs) {
  const parents = new Map(jobs.map((job) => [job.id, job.parent]));
  return (job) => new Set([job.parent ?? [], job.dependsOn?.filter((id) => parents.get(id) !== job.id) ?? []].flat());
}

/** Groups the jobs by the length of the longest path that leads to them. */
function levelsOf(jobs, predecessorsOf) {
  const steps = new Map(jobs.map((job) => [job.id, { job, level: 0, waiting: predecessorsOf(job).size, successors: [] }]));
  for (const step of steps.values()) for (const id of predecessorsOf(step.job)) steps.get(id).successors.push(step);
  const left = new Set(steps.values());
  const ready = [...left].filter((step) => step.waiting === 0);
  const levels = [];
  while (left.size > 0) {
    // No job is ready in a cycle, which arises if a job depends on a follow-up of one of its follow-ups.
    const step = ready.shift() ?? left.values().next().value;
    if (!left.delete(step)) continue;
    (levels[step.level] ??= []).push(step.job);
    for (const next of step.successors) {
      next.level = Math.max(next.level, step.level + 1);
      if (--next.waiting === 0) ready.push(next);
    }
  }
  return levels.filter(Boolean);
}

/** Returns the nodes of one level, each a list of jobs. */
function foldLevel(jobs, pinned) {
  const others = jobs.filter((job) => !pinned.has(job.id));
  const nodes = [...Map.groupBy(others, (job) => `${job.queue} ${job.type}`).values()].flatMap((similar) =>
    similar.length > maxSimilar ? [similar] : similar.map((job) => [job]),
  );
  return [...jobs.filter((job) => pinned.has(job.id)).map((job) => [job]), ...(nodes.length > maxPerLevel ? [others] : nodes)];
}

/**
 * Returns the graph's nodes from top to bottom, and its edges. A node with several jobs is a fold. The job `currentId` and the
 * first failed steps always have their own nodes, and `failed` lists the failed steps in each node.
 */
export function fold(jobs, currentId) {
  const failed = failedSteps(jobs);
  const pinned = new Set([currentId, ...failed.slice(0, maxPinnedFailures).map((job) => job.id)]);
  const predecessorsOf = predecessorsIn(jobs);
  const levels = levelsOf(jobs, predecessorsOf);
  const groups = [];
  let run = [];
  for (const [index, level] of levels.entries()) {
    if (levels.length > maxLevels && index > 0 && index < levels.length - 1 && !level.some((job) => pinned.has(job.id))) {
      run.push(level);
      continue;
    }
    groups.push(...(run.length >= minFoldedLevels ? [run.flat()] : run.flatMap((one) => foldLevel(one, pinned))));
    groups.push(...foldLevel(level, pinned));
    run = [];
  }
  const isFailed = new Set(failed);
  const nodes = groups.map((group) => ({ key: group[0].id, jobs: group, failed: group.filter((job) => isFailed.has(job)) }));
  const nodeOf = new Map(nodes.flatMap((node) => node.jobs.map((job) => [job.id, node])));
  const awaited = awaitedChildren(jobs);
  const edges = new Map();
  for (const job of jobs) {
    for (const id of predecessorsOf(job)) {
      const [from, to] = [nodeOf.get(id), nodeOf.get(job.id)];
      const key = `${from.key} ${to.key}`;
      const isAwaited = edges.get(key)?.isAwaited || (id === job.parent && awaited.has(job.id));
      const isDependency = edges.get(key)?.isDependency || id !== job.parent || job.dependsOn?.includes(id);
      if (from !== to) edges.set(key, { key, from, to, isDependency, isAwaited });
    }
  }
  return { nodes, edges: [...edges.values()] };
}
