// The limits at which a node refuses work, from the `capacity` field of its status.
import { html } from './lib/preact.js';
import { capital, count } from './format.js';

const sizeSuffix = /_bytes$/;
const nameOf = ({ bound }) => bound.replace(sizeSuffix, ' size').replaceAll('_', ' ');

function amount({ bound }, value) {
  if (!sizeSuffix.test(bound)) return count(value);
  const mebibytes = value / 2 ** 20;
  return mebibytes < 10_240 ? `${count(Math.round(mebibytes))} MiB` : `${count(Math.round(mebibytes / 1024))} GiB`;
}

const usage = (row) => `${amount(row, row.used)} of ${amount(row, row.limit)}`;

/** Returns [title, advice, bad] for each limit that is reached or near. A full disk has a notice of its own. */
export function capacityProblems(cluster) {
  return cluster.capacity
    .filter((row) => row.advice && !(row.bound === 'disk_bytes' && row.reached))
    .map((row) => {
      const owner =
        row.shard === undefined ? `Node ${cluster.nodeId}` : cluster.shards.length > 1 ? `Shard ${row.shard}` : 'The cluster';
      return [
        `${owner} ${row.reached ? 'has reached' : 'is near'} its limit on ${nameOf(row)}.`,
        `${usage(row)} in use. ${row.advice}`,
        row.reached,
      ];
    });
}

/** An embedded node serves only one application, so limits other than storage matter only when they are near. */
const relevantRows = ({ capacity, embeddedDirectory }) =>
  capacity.filter((row) => !embeddedDirectory || row.advice || ['state_bytes', 'disk_bytes'].includes(row.bound));

export const Capacity = ({ cluster }) => html`
  <section class="card" aria-labelledby="capacity">
    <h2 id="capacity">Capacity</h2>
    <p class="quiet">The limits at which ${cluster.embeddedDirectory ? 'the node' : `node ${cluster.nodeId}`} rejects work.
      ${cluster.shards.length > 1 && ' For a limit that applies to each shard, the fullest shard is shown.'}</p>
    <ul class="capacity">${relevantRows(cluster).map(
      (row) => html`
      <li key=${row.bound}>
        <span>${capital(nameOf(row))}</span>
        <span class=${row.reached ? 'alarm' : 'quiet'}>${usage(row)}</span>
        <meter aria-label=${nameOf(row)} value=${row.used / row.limit} low="0.8" high="0.99" optimum="0" />
      </li>`,
    )}</ul>
  </section>`;
