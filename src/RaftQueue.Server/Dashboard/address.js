// Client-side routing. The URL fragment holds the current view and its filters, so that a view can be shared as a link and is
// preserved when the dashboard fails over to another node.
import { useEffect, useState } from './lib/preact.js';
import { mayLeaveView } from './drafts.js';
import { scrollForNavigation } from './scroll.js';

/** A name that was typed into the address bar, such as `100%`, may not be encoded. */
function decode(name) {
  try {
    return decodeURIComponent(name);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    return name;
  }
}

/**
 * Parses the URL fragment. For example, `#/jobs/ID?state=dead&state=cancelled` yields { view: 'jobs', name: 'ID', filter:
 * URLSearchParams }.
 */
function read() {
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  const [view, ...name] = path.split('/');
  return { view: view || 'overview', name: decode(name.join('/')), filter: new URLSearchParams(query.join('?')) };
}

/** Builds a query string. Empty values are omitted, and an array produces one parameter per element. */
export const queryOf = (parameters) =>
  new URLSearchParams(
    Object.entries(parameters).flatMap(([field, value]) =>
      [value]
        .flat()
        .filter((one) => one !== '' && one != null)
        .map((one) => [field, one]),
    ),
  );

/** Builds the URL of a view. */
export function to(view, name = '', filter = {}) {
  const query = queryOf(filter);
  return `#/${view}${name && `/${encodeURIComponent(name)}`}${query.size ? `?${query}` : ''}`;
}

export function useAddress() {
  const [address, setAddress] = useState(read);
  useEffect(() => {
    const pageOf = (url) => url.replace(/(#[^?]*)\?.*/, '$1');
    const change = ({ oldURL, newURL }) => {
      if (!mayLeaveView()) return history.pushState(null, '', oldURL);
      scrollForNavigation(pageOf(oldURL) !== pageOf(newURL));
      setAddress(read());
    };
    addEventListener('hashchange', change);
    return () => removeEventListener('hashchange', change);
  }, []);
  return address;
}
