// The flow view: the jobs that are connected to one job, as a graph.
import { html, useEffect, useState } from '../lib/preact.js';
import { to } from '../address.js';
import { FlowStatus, useFlow } from '../flow/parts.js';
import { Empty, Failure, Heading } from '../parts.js';

export function Flow({ id }) {
  const { data, error, refresh } = useFlow(id, 2000);
  // The graph is loaded on demand, because no other view needs its layout library.
  const [{ FlowGraph, loadError }, setModule] = useState(/** @type {{ FlowGraph?: Function, loadError?: Error }} */ ({}));
  useEffect(() => {
    import('../flow/graph.js').then(setModule, () =>
      setModule({ loadError: new Error('The graph could not be loaded. Reload the page.') }),
    );
  }, []);
  return html`
    <${Heading} title="Flow"><a class="button" href=${to('jobs', id)}>Back to job</a><//>
    <${Failure} error=${error ?? loadError} />
    ${data && html`<${FlowStatus} flow=${data} currentId=${id} refresh=${refresh} />`}
    ${
      data && FlowGraph
        ? html`<${FlowGraph} jobs=${data.jobs} currentId=${id} />`
        : !error && !loadError && html`<${Empty}>Loading…<//>`
    }`;
}
