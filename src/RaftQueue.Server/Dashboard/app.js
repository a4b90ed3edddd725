// The application shell. Each view is a module in views/ and queries the node through api.js.
import { html, render } from './lib/preact.js';
import { useAddress, to } from './address.js';
import { Connection, SignOut } from './connection.js';
import { keepSampling } from './samples.js';
import { Overview } from './views/overview.js';
import { Queues } from './views/queues.js';
import { Jobs } from './views/jobs.js';
import { Job } from './views/job.js';
import { Schedules } from './views/schedules.js';
import { Workers } from './views/workers.js';
import { Cluster } from './views/cluster.js';

const views = [
  { view: 'overview', title: 'Overview', Page: Overview },
  { view: 'queues', title: 'Queues', Page: Queues },
  { view: 'jobs', title: 'Jobs', Page: ({ address }) =>
    (address.name ? html`<${Job} key=${address.name} id=${address.name} />` : html`<${Jobs} filter=${address.filter} />`) },
  { view: 'schedules', title: 'Schedules', Page: Schedules },
  { view: 'workers', title: 'Workers', Page: Workers },
  { view: 'cluster', title: 'Cluster', Page: Cluster },
];

function App() {
  const address = useAddress();
  const open = views.find((one) => one.view === address.view) ?? views[0];
  return html`
    <a class="skip" href="#main" onClick=${(event) => {
      event.preventDefault();
      document.querySelector('main').focus();
    }}>Skip to content</a>
    <div class="frame">
      <div class="side"><nav aria-label="Views">
        <a class="brand" href=${to('overview')}><img src="assets/icon.svg" alt="" />RaftQueue</a>
        <ul>${views.map((one) => html`
          <li key=${one.view}><a href=${to(one.view)} aria-current=${one === open ? 'page' : null}>${one.title}</a></li>`)}</ul>
        <${SignOut} />
      </nav></div>
      <main id="main" tabindex="-1">
        <${Connection} view=${open.view} />
        <${open.Page} address=${address} />
      </main>
    </div>`;
}

render(html`<${App} />`, document.body);
keepSampling();
