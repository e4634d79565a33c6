// The rules by which a stored pillar reaches a minion: in its pillar, by a lookup, or through a reference in either.
import { getLookupName, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { listMarkerReferences, listMarkers } from '@colonnade/value/outline';
import type { LayeredPillarKey } from './layers.ts';

export type DeliveryWay = 'pillar' | 'lookup';

/** A name is hidden if any of its contributing layers is hidden. */
export function isHiddenKey({ layers }: Pick<LayeredPillarKey, 'layers'>): boolean {
  return layers.some(({ isSecret, value }) => isSecret && readOutline(value)?.hidden === true);
}

/** Returns undefined for a name that only references can deliver. */
export function getDeliveryWay(key: Pick<LayeredPillarKey, 'name' | 'layers'>): DeliveryWay | undefined {
  if (!isHiddenKey(key)) return 'pillar';
  return getLookupName(key.name) === undefined ? undefined : 'lookup';
}

/** Lists the names that a pillar draws on, including those of each minion's generated values. */
export function listReferencedNames({ value }: Pick<PillarRecord, 'value'>): string[] {
  return [...(readOutline(value)?.refersTo ?? [])];
}

/** Leaves out the names that only plain references mention, because the resolver refuses to put a secret into those. */
export function listSecretSourceNames(pillar: Pick<PillarRecord, 'value'>): string[] {
  const markers = listMarkers(readOutline(pillar.value)?.value ?? null);
  const listTargets = (tags: readonly string[]) =>
    markers
      .filter(({ tag }) => tags.includes(tag))
      .flatMap(({ marker }) => listMarkerReferences(marker).map(({ name }) => name));
  const plainOnly = new Set(listTargets(['!ref', '!text'])).difference(
    new Set(listTargets(['!secret-ref', '!secret-text'])),
  );
  return listReferencedNames(pillar).filter((name) => !plainOnly.has(name));
}

/** Returns these records, and all that they draw on, directly or indirectly. */
export function withReferencedRecords(
  roots: Iterable<PillarRecord>,
  findRecords: (name: string) => readonly PillarRecord[],
  listNames: (pillar: PillarRecord) => Iterable<string> = listReferencedNames,
): Set<PillarRecord> {
  const records = new Set(roots);
  const visited = new Set<string>();
  // The loop also visits the records that it adds.
  for (const record of records)
    for (const name of listNames(record)) {
      if (visited.has(name)) continue;
      visited.add(name);
      for (const target of findRecords(name)) records.add(target);
    }
  return records;
}

/**
 * Lists the records that a minion can ask for directly, given all those of its scopes. It chooses which scopes to merge,
 * and in which order, so an overridden record counts too.
 */
export function listRequestableRecords(records: readonly PillarRecord[]): [PillarRecord, DeliveryWay][] {
  return [...Map.groupBy(records, ({ name }) => name)].flatMap(([name, layers]) => {
    // A visible pillar can be merged into a lookup secret of the same name.
    const mergedWay = getDeliveryWay({ name, layers });
    return layers.flatMap((layer) => {
      const ways = new Set([getDeliveryWay({ name, layers: [layer] }), mergedWay]);
      return [...ways].flatMap((way): [PillarRecord, DeliveryWay][] => (way ? [[layer, way]] : []));
    });
  });
}
