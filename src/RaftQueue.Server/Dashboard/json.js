// Processes JSON as text. A job's payload must be displayed exactly, but JSON.parse rounds large numbers, reorders some
// properties and drops duplicate ones.
const marks = /"(?:[^"\\]|\\.)*"|[{}[\],:]/g;

/** The source of a regular expression that matches only valid JSON strings. */
export const stringPattern = /"(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"/.source;

/** Returns the direct children of an object or array, each as [name, text]. */
export function inside(text) {
  const values = [];
  let depth = 0;
  let start = 0;
  let name;
  const take = (end) => {
    const taken = text.slice(start, end);
    start = end + 1;
    return taken;
  };
  for (const { 0: mark, index } of text.matchAll(marks)) {
    if (mark === '{' || mark === '[') depth++;
    if (mark === '}' || mark === ']') depth--;
    if (start === 0)
      start = index + 1; // skip the opening bracket
    else if (depth === 1 && mark === ':') name = JSON.parse(take(index));
    else if (depth === 0 || (depth === 1 && mark === ',')) values.push([name, take(index)]);
  }
  return values.filter(([, value]) => value.trim()); // an empty array produces one blank value
}

/** Parses the response to GET jobs/ID, leaving `payload`, `result`, `progress` and `resumeState` as JSON text. */
export function parseJob(text) {
  const { payload, result, progress, resumeState } = Object.fromEntries(inside(text));
  return { ...JSON.parse(text), payload, result, progress, resumeState };
}

/** Removes insignificant whitespace from JSON text. */
export const compact = (text) => text.replace(/"(?:[^"\\]|\\.)*"|\s+/g, (part) => (part[0] === '"' ? part : ''));

/** Returns a form of JSON text that is the same for any whitespace and string escapes. Numbers stay as they are written. */
export const canonical = (text) =>
  compact(text).replace(new RegExp(stringPattern, 'g'), (string) => JSON.stringify(JSON.parse(string)));

/** Indents JSON text for display. */
export function pretty(text) {
  let line = '\n';
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (part) => {
    if (part === '{' || part === '[') return part + (line += '  ');
    if (part === '}' || part === ']') return (line = line.slice(0, -2)) + part;
    if (part === ',') return part + line;
    if (part === ':') return ': ';
    return part[0] === '"' ? part : part.replace(/\s/g, '');
  });
}
