// Finds what a change to a scope has to get past. It requests only what the user may read.

import type { ProposalView } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { isServiceMember } from '@colonnade/contracts/service-members';
import { formatReference } from '@colonnade/value/outline';
import { callApi, canReadEstate, isApiErrorWithStatus, type ListItem } from './client.ts';
import { readScopedSafeguards } from './collection-safeguards.ts';
import { listMemberships, readMinion } from './fleet.ts';
import { PAGE_SIZE, readPages, useLoad } from './load.ts';
import { canOpenMinion } from './merge-access.ts';
import { getCollectionAncestry, hasCollectionPermission, readCollections } from './permissions.ts';
import { readOpenProposals } from './proposals.ts';
import { listProtections } from './protections.ts';
import { findOwningRepository } from './repository-owner.ts';

export type Protection = ListItem<'GET /protections'>;
export type Schema = ListItem<'GET /schemas'>;
export type ScopeSafeguards = {
  pillarenv: string;
  /** The protections that cover all minions of the scope. */
  covering: Protection[];
  /** The protections that may cover some of them, since a minion can be in several collections. */
  others: Protection[];
  repository: string | undefined;
  /** The schemas of the scope itself and of the collections above and below it. */
  schemas: Schema[];
  proposals: ProposalView[];
};

/** @throws ApiError */
export async function readScopeSafeguards(pillarenv: string, signal: AbortSignal): Promise<ScopeSafeguards> {
  const env = parseEnv(pillarenv);
  const [protections, schemas, proposals, scoped, repository] = await Promise.all([
    listProtections(signal),
    readPages((cursor) => callApi('GET /schemas', { query: { cursor, limit: PAGE_SIZE }, signal })),
    readOpenProposals(signal),
    readScopedSafeguards(pillarenv, signal),
    canReadEstate() || env.kind !== 'collection'
      ? findOwningRepository(pillarenv).catch(ignoreNotFound)
      : undefined,
  ]);
  const inheritedCollections =
    protections.length + schemas.length > 0 ? await readInheritedCollections(pillarenv, signal) : [];
  const isAbove = (id: string | null) => id === null || inheritedCollections.includes(id);
  const isBelow = (id: string | null) =>
    env.kind === 'plain' ||
    (env.kind === 'collection' && id !== null && getCollectionAncestry(id).includes(env.collectionId));
  const isCovering = ({ id, collection }: Protection) =>
    isAbove(collection) || scoped?.protections.includes(id);
  // Other teams' protections would be noise for a scoped role.
  const isOther = (protection: Protection) =>
    env.kind !== 'minion' &&
    !isCovering(protection) &&
    hasCollectionPermission('estate:read', protection.collection ?? undefined);
  return {
    pillarenv,
    covering: protections.filter(isCovering),
    others: protections.filter(isOther),
    repository: repository ?? scoped?.repository ?? undefined,
    schemas: schemas.filter(({ collection_id: id }) => isAbove(id) || isBelow(id)),
    proposals,
  };
}

/**
 * Whether a protection is certain to hold a change to the members of some collections. A rule may affect any minion.
 * If the lookup fails, this returns false, and the write asks as usual.
 */
export function useIsHeldByProtection(collections: readonly string[] | 'any'): boolean {
  const { data: protections = [] } = useLoad(async (signal) => {
    const allProtections = await listProtections(signal);
    if (allProtections.length > 0) await readCollections(signal);
    return allProtections;
  }, []);
  return protections.some(
    ({ collection: id }) =>
      collections === 'any' || id === null || collections.flatMap(getCollectionAncestry).includes(id),
  );
}

/** Whether a proposal changes a pillar or, without `name`, anything in a scope. */
export function proposalAffectsTarget({ changes }: ProposalView, pillarenv: string, name?: string): boolean {
  const scope = toPlanScopeName(pillarenv);
  const pathPrefix = formatReference(name ?? '');
  const isPillar = (path: string) =>
    path === pathPrefix || path.startsWith(`${pathPrefix}:`) || path.startsWith(`${pathPrefix} (`);
  const movedFromText = ` (moved from ${scope} ${name === undefined ? '' : `${pathPrefix})`}`;
  return changes.some(
    (row) =>
      row.path.includes(movedFromText) ||
      (row.scope === scope && (name === undefined || (row.kind === 'pillar' && isPillar(row.path)))),
  );
}

function toPlanScopeName(pillarenv: string): string {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return `collection ${env.collectionId}`;
  if (env.kind === 'minion' && isServiceMember(env)) return `service ${env.minionId}`;
  if (env.kind === 'minion') return `minion ${env.master}/${env.minionId}`;
  return env.kind === 'plain' && pillarenv !== 'base' ? `env ${pillarenv}` : pillarenv;
}

/** Returns the collections that every minion of a scope belongs to. */
async function readInheritedCollections(pillarenv: string, signal: AbortSignal): Promise<readonly string[]> {
  const env = parseEnv(pillarenv);
  if (
    env.kind !== 'collection' &&
    (env.kind !== 'minion' || !canOpenMinion({ master: env.master, id: env.minionId }))
  )
    return [];
  await readCollections(signal);
  if (env.kind === 'collection') return getCollectionAncestry(env.collectionId);
  const minion = await readMinion({ master: env.master, id: env.minionId }, signal).catch(ignoreNotFound);
  return minion === undefined ? [] : listMemberships(minion).flatMap(getCollectionAncestry);
}

/** A deleted pillar may have outlived its scope. */
function ignoreNotFound(error: unknown): undefined {
  if (!isApiErrorWithStatus(error, 404)) throw error;
}
