// Protects what a user has typed. An element has the attribute `data-draft` while it holds something that exists nowhere else,
// and the dashboard then does not leave the view unless the user agrees.

/** @returns {boolean} */
export const hasDraft = () => document.querySelector('[data-draft]') !== null;

/** @returns {boolean} whether the view may be replaced, after asking the user if it has a draft */
export const mayLeaveView = () => !hasDraft() || confirm('Leave this page and discard its unsaved content?');

addEventListener('beforeunload', (event) => {
  if (hasDraft()) event.preventDefault();
});
