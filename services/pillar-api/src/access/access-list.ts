import type { AccessEntry, AccessList } from '@colonnade/contracts';

const MAX_ENTRIES = 1000;

export function createAccessList(): AccessList {
  return { count: 0, withheld: 0, cut: 0, entries: [] };
}

/** Counts an entry, and builds it only if it will be shown. */
export function addEntry(list: AccessList, isVisible: boolean, build: () => AccessEntry): void {
  list.count += 1;
  if (!isVisible) list.withheld += 1;
  else if (list.entries.length === MAX_ENTRIES) list.cut += 1;
  else list.entries.push(build());
}
