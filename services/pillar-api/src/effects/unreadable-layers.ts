// Decides which names of a minion's whole merge a team may be told about, when the merge includes a `MASTER.secrets`
// that the team can't read.
import { getLookupName } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { isHiddenKey, type LayeredPillarKey } from '@colonnade/merge';
import { isMarker } from '@colonnade/value/outline';
import { getPillarAsOutline } from './pillar-content.ts';
import { findReferenceTargets } from './reference-graph.ts';

export type FindKey = (name: string) => LayeredPillarKey | undefined;

export type UnreadableScopes = {
  unreadable: ReadonlySet<string>;
  /** The unreadable scopes, and those that they override. */
  contested: ReadonlySet<string>;
};

/** @param scopes a minion's, in merge order */
export function findUnreadableScopes(
  scopes: readonly string[],
  isUnreadable: (scope: string) => boolean,
): UnreadableScopes {
  return {
    unreadable: new Set(scopes.filter(isUnreadable)),
    contested: new Set(scopes.slice(0, scopes.findLastIndex(isUnreadable) + 1)),
  };
}

/** Whether a name's merged value must be kept from the team. */
export function isWithheldName(name: string, find: FindKey, scopes: UnreadableScopes): boolean {
  if (scopes.unreadable.size === 0) return false;
  return isContestedLookup(name, find, scopes) || usesUnreadablePillar(name, find, scopes);
}

/** Whether an unreadable scope could supply a lookup secret. The answer is the same whether or not it does. */
function isContestedLookup(name: string, find: FindKey, { contested }: UnreadableScopes): boolean {
  if (getLookupName(name) === undefined) return false;
  const key = find(name);
  if (key === undefined) return true;
  // A visible value would become hidden if it were merged with a hidden one.
  const isFinal = (layer: PillarRecord) =>
    key.strategy === 'whole' || (replacesLowerLayers(layer) && isHiddenKey({ ...key, layers: [layer] }));
  return !key.layers.some((layer) => !contested.has(layer.pillarenv) && isFinal(layer));
}

/**
 * Whether a name takes content from an unreadable pillar, directly or through references. Lookup secrets don't count,
 * because only someone whose `secret_refs` cover one can write a reference to it.
 */
export function usesUnreadablePillar(name: string, find: FindKey, { unreadable }: UnreadableScopes): boolean {
  const names = new Set([name]);
  for (const current of names)
    for (const layer of find(current)?.layers ?? []) {
      if (unreadable.has(layer.pillarenv)) {
        if (getLookupName(current) === undefined) return true;
      } else if (layer.isSecret) for (const target of findReferenceTargets(layer) ?? []) names.add(target);
    }
  return false;
}

/** Whether a layer hides the layers below it under every merge strategy. */
export function replacesLowerLayers(layer: PillarRecord): boolean {
  const value = layer.isSecret ? getPillarAsOutline(layer) : layer.value;
  if (value === undefined) return false;
  return value === null || typeof value !== 'object' || (layer.isSecret && isMarker(value));
}
