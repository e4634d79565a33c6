type Change = { clock: number; name: string; previous?: { name: string } };

/**
 * @returns a function that tests whether a change is the latest for a name, meaning that no other change touched the
 * name at the same clock or later
 */
export function createLatestChangePredicate(
  changes: readonly Change[],
): (change: Change, name: string) => boolean {
  const byName = new Map<string, Change[]>();
  for (const change of changes) {
    // A rename touches two names.
    for (const name of new Set([change.name, change.previous?.name ?? change.name])) {
      const group = byName.get(name) ?? [];
      group.push(change);
      byName.set(name, group);
    }
  }
  return (change, name) =>
    !byName.get(name)?.some((other) => other !== change && other.clock >= change.clock);
}
