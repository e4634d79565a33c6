// Decides which pillars of a minion's scopes have reached it, without any I/O.
import { getLookupName, parseLookupPillarName, readOutline, toLookupPillarName } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { listRequestableRecords, withReferencedRecords } from '@colonnade/merge';
import type { AuditedLookup } from './minion-requests.ts';
import type { ExposureReason } from './secrets.ts';

export type ReasonByPillar = ReadonlyMap<PillarRecord, ExposureReason>;

export type LookupEvidence = {
  lookups: readonly AuditedLookup[];
  /** Any secret that existed by this time may have been looked up. */
  gapUntilMs: number;
  /** Returns the pillar that now has this name in this scope, and the time since which it has been there. */
  findPlaced(pillarenv: string, name: string): { pid: string; sinceMs: number } | undefined;
};

/** Counts every lookup secret as sent. */
export const WITHOUT_EVIDENCE: LookupEvidence = {
  lookups: [],
  gapUntilMs: Number.POSITIVE_INFINITY,
  findPlaced: () => undefined,
};

/**
 * Drops the hidden pillars that were not sent, and that no delivered pillar refers to. Per-minion generated values
 * outlive their recipes, so they stay.
 */
export function filterDelivered(pillars: ReasonByPillar, evidence: LookupEvidence): ReasonByPillar {
  const records = [...pillars.keys()];
  const byName = Map.groupBy(records, ({ name }) => name);
  const byPid = Map.groupBy(records, ({ pid }) => pid);
  const findByName = (name: string) => byName.get(name) ?? [];
  const roots = new Set(records.filter(({ value }) => readOutline(value)?.generated));
  for (const [pillar, way] of listRequestableRecords(records))
    if (way === 'pillar' || pillar.createdAtMs <= evidence.gapUntilMs) roots.add(pillar);
  const delivered = withReferencedRecords(roots, findByName);
  for (const lookup of evidence.lookups) {
    const findLayers = (name: string) => findLookupLayers(name, lookup, findByName, evidence);
    // The record names only the winning pillar, but the layers that it overrides can be merged into its value.
    const layers = [
      ...(byPid.get(lookup.pid ?? '') ?? []),
      ...findLayers(toLookupPillarName({ name: lookup.name })),
    ];
    for (const layer of layers) roots.add(layer);
    for (const pillar of withReferencedRecords(layers, findLayers)) delivered.add(pillar);
  }
  return new Map(
    Array.from(delivered, (pillar) => [pillar, (roots.has(pillar) && pillars.get(pillar)) || 'referred']),
  );
}

/**
 * Lists the pillars that a name can have meant within a lookup. `resolveLookup` can't tell, because it knows only one
 * state of the estate: a shared value was served until its scope got a value for the environment.
 */
function findLookupLayers(
  pillarName: string,
  { env, pid, firstAtMs }: AuditedLookup,
  findByName: (name: string) => readonly PillarRecord[],
  { findPlaced }: LookupEvidence,
): readonly PillarRecord[] {
  const target = parseLookupPillarName(pillarName);
  const envName = target && toLookupPillarName({ name: target.name, env: target.env ?? env });
  if (envName === undefined || envName === pillarName) return findByName(pillarName);
  const wasReplaced = ({ pillarenv, createdAtMs }: PillarRecord) => {
    const own = findPlaced(pillarenv, envName);
    return own !== undefined && (own.pid === pid || own.sinceMs <= Math.max(firstAtMs, createdAtMs));
  };
  return [...findByName(envName), ...findByName(pillarName).filter((shared) => !wasReplaced(shared))];
}

export function countLookupSecrets(pillars: readonly PillarRecord[]): number {
  return new Set(pillars.filter(({ name }) => getLookupName(name) !== undefined).map(({ pid }) => pid)).size;
}
