// The application shell. Each view is a module in views/ and queries the node through api.js.
import { html, render, useEffect, useReducer } from './lib/preact.js';
import { useAddress, to } from './address.js';
import { connection, useLive, watchConnection } from './api.js';
import { Account, Connection, SignIn, Site } from './connection.js';
import { Empty, Failure, Heading } from './parts.js';
import { keepSampling } from './samples.js';
import { ShortIdSearch, isShortId } from './search/short-id.js';
import { isRestricted, may, readSession, session } from './session.js';
import { Overview } from './views/overview.js';
import { Queues } from './views/queues.js';
import { Jobs } from './views/jobs.js';
import { Job } from './views/job.js';
import { Flow } from './views/flow.js';
import { Schedules } from './views/schedules.js';
import { NamedLimits } from './views/named-limits.js';
import { Quotas } from './views/quotas.js';
import { Workers } from './views/workers.js';
import { Cluster } from './views/cluster.js';
import { Tokens } from './views/tokens.js';
import { Audit } from './views/audit.js';

function JobsPage({ address: { name, filter }, cluster }) {
  if (!name) return html`<${Jobs} filter=${filter} cluster=${cluster} />`;
  return html`<${isShortId(name) ? ShortIdSearch : filter.has('flow') ? Flow : Job} key=${name} id=${name} />`;
}

/** A view with `isAllowed` needs more than the read role. `requires` describes that permission. */
const views = [
  { view: 'overview', title: 'Overview', Page: Overview },
  { view: 'queues', title: 'Queues', Page: Queues },
  { view: 'jobs', title: 'Jobs', Page: JobsPage },
  { view: 'schedules', title: 'Schedules', Page: Schedules },
  { view: 'limits', title: 'Limits', Page: NamedLimits },
  { view: 'quotas', title: 'Quotas', Page: Quotas },
  { view: 'workers', title: 'Workers', Page: Workers },
  { view: 'cluster', title: 'Cluster', Page: Cluster },
  { view: 'tokens', title: 'Tokens', Page: Tokens, isAllowed: () => may('admin'), requires: 'the admin role' },
  {
    view: 'audit',
    title: 'Audit',
    Page: Audit,
    isAllowed: () => may('read') && !isRestricted(),
    requires: 'access to all queues',
  },
];

function App() {
  const address = useAddress();
  const [, redraw] = useReducer((n) => n + 1, 0);
  useEffect(() => watchConnection(redraw), []);
  const { error } = useLive('session', 5000, readSession);
  const mustSignIn = connection.tokenRequired || (session && !may('read'));
  const cluster = useLive(mustSignIn ? null : 'cluster', 5000).data;
  if (mustSignIn) return html`<${SignIn} />`;
  const open = views.find((one) => one.view === address.view) ?? views[0];
  const allowed = views.filter((one) => one.isAllowed?.() ?? true);
  return html`
    <a class="skip" href="#main" onClick=${(event) => {
      event.preventDefault();
      document.querySelector('main').focus();
    }}>Skip to content</a>
    <div class="frame">
      <div class="side"><nav aria-label="Views">
        <a class="brand" href=${to('overview')}><img src="assets/icon.svg" alt="" />RaftQueue</a>
        <${Site} cluster=${cluster} />
        <ul>${allowed.map(
          (one) => html`
          <li key=${one.view}><a href=${to(one.view)} aria-current=${one === open ? 'page' : null}>${one.title}</a></li>`,
        )}</ul>
        <${Account} />
      </nav></div>
      <main id="main" tabindex="-1">
        <${Connection} view=${open.view} cluster=${cluster} />
        ${
          session && allowed.includes(open)
            ? html`<${open.Page} address=${address} cluster=${cluster} />`
            : html`
          <${Heading} title=${open.title} />
          ${
            !session && error
              ? html`<${Failure} error=${error} />`
              : html`<${Empty}>${session ? `This view requires a token with ${open.requires}.` : 'Loading…'}<//>`
          }`
        }
      </main>
    </div>`;
}

render(html`<${App} />`, document.body);
keepSampling();
