// Draws a flow. dagre positions the nodes, which are ordinary links and buttons above an SVG image of the edges.
import { html, useEffect, useMemo, useRef, useState } from '../lib/preact.js';
import { Graph, layout } from '../lib/dagre.js';
import { to } from '../address.js';
import { count, list, plural, shortId } from '../format.js';
import { Dialog, State, shownState, stateName } from '../parts.js';
import { JobList, stateCounts } from './parts.js';
import { fold, hasMoved } from './steps.js';

const nodeSize = { width: 156, height: 76 }; // two nodes fit side by side on a phone
const lineHeight = 18;

/** A fold has one line for each state, and its count of failures may need another. */
function sizeOf({ jobs, failed }) {
  const extraLines = jobs.length === 1 ? 0 : new Set(jobs.map((job) => job.state)).size - 1 + Math.sign(failed.length);
  return { ...nodeSize, height: nodeSize.height + extraLines * lineHeight };
}

function arrange(jobs, currentId) {
  const { nodes, edges } = fold(jobs, currentId);
  const graph = new Graph().setGraph({ nodesep: 12, edgesep: 12, ranksep: 44, marginx: 6, marginy: 8 });
  for (const node of nodes) graph.setNode(node.key, sizeOf(node));
  for (const edge of edges) graph.setEdge(edge.from.key, edge.to.key, {});
  layout(graph);
  return {
    hasGaps: !isConnected(nodes, edges),
    width: Math.ceil(graph.graph().width),
    height: Math.ceil(graph.graph().height),
    nodes: nodes.map((node) => ({
      ...node,
      ...graph.node(node.key),
      after: edges.filter((edge) => edge.to === node).map((edge) => nameOf(edge.from)),
      awaits: edges.filter((edge) => edge.from === node && edge.isAwaited).map((edge) => nameOf(edge.to)),
    })),
    edges: edges.map((edge) => ({ ...edge, points: graph.edge(edge.from.key, edge.to.key).points })),
  };
}

function isConnected(nodes, edges) {
  const reached = new Set([nodes[0]]);
  for (const node of reached) {
    for (const edge of edges) if (edge.from === node || edge.to === node) reached.add(edge.from).add(edge.to);
  }
  return reached.size === nodes.length;
}

/** The type that all of the jobs share. */
const maxTypeLength = 20;
const typeOf = (jobs) => (jobs.every((job) => job.type === jobs[0].type) ? (jobs[0].type ?? 'Job') : 'Various types');

/** A box has room for one short line, so a long type omits its namespaces. */
const Type = ({ jobs }) => {
  const type = typeOf(jobs);
  const shown = type.length > maxTypeLength ? type.replace(/(?:\w+(?:\.|::))+(?=\w)/g, '…') : type;
  return html`<strong class="clip" title=${type}>${shown}</strong>`;
};

const nameOf = ({ jobs }) => `${typeOf(jobs)} ${jobs.length === 1 ? shortId(jobs[0].id) : `(${plural(jobs.length, 'job')})`}`;

const failedFirst = ({ jobs, failed }) => [...new Set([...failed, ...jobs.filter((job) => job.state !== 'succeeded'), ...jobs])];

export function FlowGraph({ jobs, currentId }) {
  const { width, height, nodes, edges, hasGaps } = useMemo(() => arrange(jobs, currentId), [jobs, currentId]);
  const [openKey, setOpenKey] = useState(null); // the ID of a job in the fold whose jobs are listed
  const open = nodes.find((node) => node.jobs.some((job) => job.id === openKey));
  const viewport = useRef(null);
  useEffect(() => {
    const { x } = nodes.find((node) => node.failed.length > 0) ?? nodes.find((node) => node.key === currentId);
    viewport.current.scrollLeft = x - viewport.current.clientWidth / 2;
  }, []);
  return html`
    <section class="card flow" aria-label="Graph">
      <div class="viewport" ref=${viewport}><div class="canvas" style=${{ width: `${width}px`, height: `${height}px` }}>
        <svg width=${width} height=${height} aria-hidden="true">
          <marker id="arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto-start-reverse">
            <path d="M0 0L8 4L0 8z" /></marker>
          ${edges.map(
            (edge) => html`<polyline key=${edge.key} class=${edge.isDependency || edge.isAwaited ? null : 'follow-up'}
            marker-start=${edge.isAwaited ? 'url(#arrow)' : null}
            points=${edge.points.map(({ x, y }) => `${x},${y}`).join(' ')} marker-end="url(#arrow)" />`,
          )}
        </svg>
        <ol>${nodes.map(
          (node) => html`
          <${Node} key=${node.key} node=${node} isCurrent=${node.key === currentId} open=${() => setOpenKey(node.key)} />`,
        )}</ol>
      </div></div>
      <p class="legend quiet"><span class="key">Dependency</span> <span class="key dashed">Follow-up</span>
        ${edges.some((edge) => edge.isAwaited) && html`<span>↕ The parent waits for these jobs</span>`}
        ${hasGaps && html`<span>Unconnected jobs are related through a job that no longer exists.</span>`}</p>
    </section>
    ${
      open &&
      html`
      <${Dialog} title=${nameOf(open)} close=${() => setOpenKey(null)}>
        <form method="dialog" class="fold-summary"><span>${stateCounts(open.jobs)}</span><button>Close</button></form>
        <${JobList} jobs=${failedFirst(open)} />
      <//>`
    }`;
}

/** A link to a job, or a button that lists the jobs of a fold. Its description names the edges for screen readers. */
function Node({ node, isCurrent, open }) {
  const { jobs, failed, x, y, width, height, after, awaits } = node;
  const [job] = jobs;
  const style = { left: `${x - width / 2}px`, top: `${y - height / 2}px`, width: `${width}px`, height: `${height}px` };
  const isFold = jobs.length > 1;
  const mark = failed.length > 0 && html`<strong class="error">${isFold ? `${count(failed.length)} failed` : 'Failed'}</strong>`;
  const summary = isFold ? stateCounts(jobs) : `${stateName(shownState(job))} in queue ${job.queue}`;
  const sentence = (start, names) => (names.length > 0 ? ` ${start} ${list(names)}.` : '');
  const title = `${nameOf(node)}: ${summary}.${sentence('After', after)}${sentence('Waits for', awaits)}`;
  const kind = `step${isFold ? ' fold' : ''}${mark ? ' failed' : ''}`;
  return html`<li style=${style}>${
    isFold
      ? html`<button type="button" class=${kind} title=${title} aria-haspopup="dialog" onClick=${open}>
        <${Type} jobs=${jobs} /> <span>${plural(jobs.length, 'job')} ${mark}</span>
        ${' '}<small class="counts">${summary.replaceAll(', ', ',\n')}</small></button>`
      : html`<a class=${kind} href=${to('jobs', job.id)} title=${title} aria-current=${isCurrent ? 'true' : null}>
        <${Type} jobs=${jobs} /> <small class="clip">${shortId(job.id)} in ${job.queue}</small>
        ${' '}<span><${State} of=${hasMoved(job) ? 'moved' : shownState(job)} /> ${mark}</span></a>`
  }</li>`;
}
