// Reads and writes collections and memberships. Each write succeeds only against the version that the user saw.
import type { CollectionRule } from '@colonnade/contracts';
import { collectionEnv, minionEnv } from '@colonnade/contracts/pillarenv';
import { formatName } from '@colonnade/value/json';
import { ApiError, callApi, isApiErrorWithStatus, type ListItem, withReasonHeader } from './client.ts';
import { refreshScreen } from './load.ts';
import { submitWrite, type WriteTarget } from './write.ts';

export type Collection = ListItem<'GET /collections'>;
export type Minion = ListItem<'GET /minions'>;
export type Inventory = ListItem<'GET /inventories'>;
/** The fields of a collection that a user can set. A collection without a parent is at the top level. */
export type EditableCollectionFields = Pick<Collection, 'name' | 'parent_id'>;

/** @throws ApiError */
export function readMinion({ master, id }: Pick<Minion, 'master' | 'id'>, signal?: AbortSignal) {
  return callApi('GET /masters/:master/minions/:id', { params: { master, id }, signal });
}

/** Returns the collections that a minion is in directly, in the order in which they apply. */
export function listMemberships({ rule_collections = [], collections }: Minion): string[] {
  return [...rule_collections, ...collections];
}

/** @throws the errors of `submitWrite` */
export function createCollection(
  body: EditableCollectionFields & { id: string },
  reason: string,
): Promise<Collection> {
  // The new collection belongs to the repository that owns its parent.
  const target = { ...toWriteTarget(body), pillarenv: collectionEnv(body.parent_id ?? body.id) };
  return submitWrite('POST /collections', { body }, target, reason);
}

/** @throws the errors of `submitWrite`; 412 if there is a newer version */
export function updateCollection(
  collection: Collection,
  body: Partial<EditableCollectionFields>,
  reason = '',
): Promise<Collection> {
  const target = toWriteTarget(collection);
  return submitWrite(
    'PATCH /collections/:id',
    { ...buildConditionalRequest(collection), body },
    target,
    reason,
  ).catch(explainConcurrentChange(target));
}

/** @throws the errors of `submitWrite`; 412 if there is a newer version */
export async function deleteCollection(collection: Collection, reason = ''): Promise<void> {
  const target = toWriteTarget(collection);
  await submitWrite('DELETE /collections/:id', buildConditionalRequest(collection), target, reason).catch(
    explainConcurrentChange(target),
  );
}

/**
 * Sets or removes the membership rule.
 * @throws the errors of `submitWrite`; 412 if there is a newer version
 */
export function saveMembershipRule(
  collection: Collection,
  rule: CollectionRule | undefined,
  reason = '',
): Promise<Collection> {
  const target = toWriteTarget(collection);
  const saving =
    rule === undefined
      ? submitWrite('DELETE /collections/:id/rule', buildConditionalRequest(collection), target, reason)
      : submitWrite(
          'PUT /collections/:id/rule',
          { ...buildConditionalRequest(collection), body: rule },
          target,
          reason,
        );
  return saving.catch(explainConcurrentChange(target));
}

/**
 * Sets the minion's explicit memberships, or registers the minion if no ETag is given.
 * @throws the errors of `submitWrite`; 412 if there is a newer version or the minion is already registered
 */
export function saveMemberships(
  { master, id, etag }: { master: string; id: string; etag?: string },
  collections: readonly string[],
  reason = '',
): Promise<Minion> {
  const target = { pillarenv: minionEnv(id, master), what: `the minion ${formatName(id)}` };
  const headers: Record<string, string> = etag ? { 'if-match': etag } : { 'if-none-match': '*' };
  const request = { params: { master, id }, headers, body: { collections: [...collections] } };
  return submitWrite('PUT /masters/:master/minions/:id', request, target, reason).catch(
    etag ? explainConcurrentChange(target) : explainOutdated(`${target.what} is already registered`),
  );
}

/** Deletes the inventory of a pending minion. @throws ApiError, 412 if there is a newer version */
export async function rejectPendingMinion(inventory: Inventory, reason: string): Promise<void> {
  const params = { master: inventory.master, id: inventory.minion_id };
  // Accepting a minion does not change its inventory's ETag, so check the state separately.
  // If the inventory is gone, only the deletion can tell whether an earlier try removed it.
  const current = await callApi('GET /masters/:master/minions/:id/inventory', { params }).catch((error) =>
    isApiErrorWithStatus(error, 404) ? undefined : Promise.reject(error),
  );
  if (current?.state === 'accepted')
    throw refreshAndCreateError(`someone else has already accepted ${formatName(params.id)}`);
  const headers = withReasonHeader(reason, { 'if-match': inventory.etag });
  await callApi('DELETE /masters/:master/minions/:id/inventory', { params, headers }).catch(
    explainOutdated(`${formatName(params.id)} has sent a newer inventory`),
  );
}

function toWriteTarget({ id }: { id: string }): WriteTarget {
  return { pillarenv: collectionEnv(id), what: `the collection ${formatName(id)}` };
}

function buildConditionalRequest({ id, etag }: Collection) {
  return { params: { id }, headers: { 'if-match': etag } };
}

function explainConcurrentChange({ what }: WriteTarget): (error: unknown) => never {
  return explainOutdated(
    `someone else changed ${what} in the meantime. Review the current version and try again`,
  );
}

/** Returns a `catch` handler that gives a 412 error a readable message. */
function explainOutdated(message: string): (error: unknown) => never {
  return (error) => {
    throw isApiErrorWithStatus(error, 412) ? refreshAndCreateError(message) : error;
  };
}

/** Refreshes the screen, so that the next attempt starts from the current version. */
function refreshAndCreateError(message: string): ApiError {
  refreshScreen();
  return new ApiError(412, message);
}
