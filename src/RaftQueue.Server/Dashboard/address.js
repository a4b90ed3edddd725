// Client-side routing. The URL fragment holds the current view and its filters, so that a view can be shared as a link and is
// preserved when the dashboard fails over to another node.
import { useEffect, useState } from './lib/preact.js';

/**
 * Parses the URL fragment. For example, `#/jobs/ID?state=dead&state=cancelled` yields { view: 'jobs', name: 'ID', filter:
 * URLSearchParams }.
 */
function read() {
  const [path, query] = location.hash.replace(/^#\/?/, '').split('?');
  const [view, ...name] = path.split('/');
  return { view: view || 'overview', name: decodeURIComponent(name.join('/')), filter: new URLSearchParams(query) };
}

/** Builds the URL of a view. Empty filter values are omitted, and an array produces one query parameter per element. */
export function to(view, name = '', filter = {}) {
  const query = new URLSearchParams(
    Object.entries(filter).flatMap(([field, value]) =>
      [value]
        .flat()
        .filter((one) => one !== '' && one != null)
        .map((one) => [field, one]),
    ),
  );
  return `#/${view}${name && `/${encodeURIComponent(name)}`}${query.size ? `?${query}` : ''}`;
}

export function useAddress() {
  const [address, setAddress] = useState(read);
  useEffect(() => {
    const change = () => setAddress(read());
    addEventListener('hashchange', change);
    return () => removeEventListener('hashchange', change);
  }, []);
  return address;
}
