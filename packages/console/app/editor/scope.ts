// Looks up the pillars and minions that are visible from a scope.

import type { PillarView } from '@colonnade/contracts';
import { collectionEnv, minionEnv, parseEnv } from '@colonnade/contracts/pillarenv';
import { isServiceMember } from '@colonnade/contracts/service-members';
import { orderedEntries, type Value } from '@colonnade/value/json';
import { formatReference, isGeneratedPillarName, valueToOutline } from '@colonnade/value/outline';
import { callApi } from '../api/client.ts';
import { PAGE_SIZE, readPages } from '../api/load.ts';
import { canReadMerge } from '../api/merge-access.ts';
import { canCall } from '../api/permissions.ts';
import { toPolicyDefinitionSummary } from '../lib/policies.ts';
import { isMergeableMapping } from './field-merge.ts';
import type { MasterAndMinionId } from './task.ts';

/** The name of the pillar that configures how other pillars are merged. */
export const MERGE_OPTIONS_PILLAR = 'colonnade_merge';

const MAX_PILLARS = 2000;
/** The maximum number of scopes that a search accepts. */
const MAX_SCOPES = 100;

/** Returns undefined unless the scope belongs to a single minion. */
export function getScopeMinion(pillarenv: string): MasterAndMinionId | undefined {
  const env = parseEnv(pillarenv);
  return env.kind === 'minion' ? { master: env.master, minion_id: env.minionId } : undefined;
}

/**
 * Reads the pillars that every minion in a scope gets, most general first.
 * @throws ApiError
 */
export async function readOwnAndInheritedPillars(pillarenv: string, name?: string): Promise<PillarView[]> {
  const scopes = (await readScopes(pillarenv)).slice(-MAX_SCOPES);
  const pillars = await readPages(
    (cursor) =>
      callApi('POST /pillars/search', {
        body: { scopes, limit: BigInt(PAGE_SIZE), ...(name && { name }), ...(cursor && { cursor }) },
      }),
    MAX_PILLARS,
  );
  return pillars.sort((a, b) => scopes.indexOf(a.pillarenv) - scopes.indexOf(b.pillarenv));
}

async function readScopes(pillarenv: string): Promise<string[]> {
  const env = parseEnv(pillarenv);
  const minion = getScopeMinion(pillarenv);
  if (minion !== undefined && isServiceMember(minion) && !canCall('GET /explain')) return [pillarenv];
  if (
    minion !== undefined &&
    (isServiceMember(minion) || (await canReadMerge({ master: minion.master, id: minion.minion_id })))
  )
    return (await callApi('GET /explain', { query: { ...minion, values: 'omit' } })).scopes;
  if (env.kind !== 'collection') return [...new Set(['base', pillarenv])];
  const { ancestors, owner } = await callApi('GET /collections/:id', { params: { id: env.collectionId } });
  return ['base', ...ancestors.map(({ id }) => collectionEnv(id, owner)), pillarenv];
}

/**
 * Lists the paths that a reference can use, for the minion if one is given and otherwise for the scope.
 * @throws ApiError
 */
export async function readReferenceablePaths(
  pillarenv: string,
  minion?: MasterAndMinionId,
): Promise<string[]> {
  const pillars = await readOwnAndInheritedPillars(
    minion ? minionEnv(minion.minion_id, minion.master) : pillarenv,
  );
  const paths = pillars
    .filter(
      (pillar) =>
        pillar.name !== MERGE_OPTIONS_PILLAR &&
        !isGeneratedPillarName(pillar.name) &&
        !toPolicyDefinitionSummary(pillar.name, pillar),
    )
    .flatMap(({ name, value, outline }) => listPaths(name, outline ?? valueToOutline(value), []));
  return [...new Set(paths)];
}

function listPaths(name: string, outline: Value, steps: string[]): string[] {
  const members = isMergeableMapping(outline) ? orderedEntries(outline) : [];
  return [
    formatReference(name, steps),
    ...members.flatMap(([key, member]) => listPaths(name, member, [...steps, key])),
  ];
}

/**
 * Counts the minions in a scope. Returns undefined if the API has no count for it.
 * @throws ApiError
 */
export async function countMinions(pillarenv: string, signal: AbortSignal): Promise<number | undefined> {
  const env = parseEnv(pillarenv);
  if (env.kind === 'minion') return 1;
  if (!canCall('GET /counts')) return undefined;
  const { minions, collections } = await callApi('GET /counts', { signal });
  if (env.kind === 'collection') return collections.find(({ id }) => id === env.collectionId)?.minions;
  return pillarenv === 'base' ? minions : undefined;
}
