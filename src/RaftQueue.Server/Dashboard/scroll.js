// Restores the scroll position after Back and Forward. The browser cannot, because a view is empty until its data has arrived.

const settleMs = 10_000;

/** @type {Map<number, number>} the position at which each history entry was left */
const positions = new Map();
let entry = identifyEntry();
let stopRestoring = () => {};

history.scrollRestoration = 'manual';

/** @returns {number} */
function identifyEntry() {
  if (!history.state) history.replaceState(Math.random(), '');
  return history.state;
}

/**
 * Holds a position while the parts of a view arrive, until the user takes over.
 *
 * @param {number} top
 */
function restore(top) {
  const listening = new AbortController();
  const observer = new ResizeObserver(() => scrollTo({ top }));
  const timer = setTimeout(() => stopRestoring(), settleMs);
  stopRestoring = () => {
    observer.disconnect();
    listening.abort();
    clearTimeout(timer);
  };
  for (const type of ['wheel', 'pointerdown', 'keydown']) addEventListener(type, stopRestoring, { signal: listening.signal });
  observer.observe(document.body);
}

/**
 * Must be called after the address has changed, and before its view is rendered.
 *
 * @param {boolean} isOtherPage false if only the filter has changed
 */
export function scrollForNavigation(isOtherPage) {
  stopRestoring();
  positions.set(entry, scrollY);
  entry = identifyEntry();
  if (positions.has(entry)) restore(positions.get(entry));
  else if (isOtherPage) scrollTo({ top: 0 });
}
