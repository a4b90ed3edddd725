/** One version of a resume state: the JSON text of each entry, by section and name. */
export type Snapshot = ReadonlyMap<string, ReadonlyMap<string, string>>;

type Operation = { op: "add"; path: string; value: unknown } | { op: "remove"; path: string };

/** Returns the JSON Patch (RFC 6902) that turns one version into another. A stored state has no empty section. */
export function patchBetween(before: Snapshot, after: Snapshot): Operation[] {
  return [...after].flatMap(([section, entries]): Operation[] => {
    const earlier = before.get(section)!;
    const path = `/${section}`;
    if (entries.size === 0) return earlier.size === 0 ? [] : [{ op: "remove", path }];
    const created: Operation[] = earlier.size === 0 ? [{ op: "add", path, value: {} }] : [];
    return [...created, ...changesIn(path, earlier, entries)];
  });
}

function* changesIn(
  section: string,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): Iterable<Operation> {
  const pathOf = (name: string) => `${section}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
  for (const name of before.keys()) if (!after.has(name)) yield { op: "remove", path: pathOf(name) };
  for (const [name, json] of after) {
    const earlier = before.get(name);
    if (earlier === json) continue;
    // The keys of a cursor grow with every iteration that has a step.
    if (section === "/contains" && earlier && json.startsWith(`${earlier.slice(0, -1)},`)) {
      for (const value of JSON.parse(`[${json.slice(earlier.length)}`)) yield { op: "add", path: `${pathOf(name)}/-`, value };
    } else yield { op: "add", path: pathOf(name), value: JSON.parse(json) };
  }
}
