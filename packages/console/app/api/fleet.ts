// Writes to collections and memberships. Each write succeeds only against the version that the user saw.
import type { CollectionRule } from '@colonnade/contracts';
import { collectionEnv, minionEnv } from '@colonnade/contracts/pillarenv';
import { showName } from '@colonnade/value/json';
import { ApiError, call, hasStatus, type Item, withReason } from './client.ts';
import { refresh } from './load.ts';
import { type Subject, write } from './write.ts';

export type Collection = Item<'GET /collections'>;
export type Minion = Item<'GET /minions'>;
export type Inventory = Item<'GET /inventories'>;
/** The fields of a collection that a user can set. A collection without a parent is at the top level. */
export type Placement = Pick<Collection, 'name' | 'parent_id'>;

/** @throws the errors of `write` */
export function createCollection(body: Placement & { id: string }, reason: string): Promise<Collection> {
  // The new collection belongs to the repository that owns its parent.
  const subject = { ...subjectOf(body), pillarenv: collectionEnv(body.parent_id ?? body.id) };
  return write('POST /collections', { body }, subject, reason);
}

/** @throws the errors of `write`; 412 if there is a newer version */
export function changeCollection(
  seen: Collection,
  body: Partial<Placement>,
  reason = '',
): Promise<Collection> {
  const subject = subjectOf(seen);
  return write('PATCH /collections/:id', { ...conditionalRequest(seen), body }, subject, reason).catch(
    ifChanged(subject),
  );
}

/** @throws the errors of `write`; 412 if there is a newer version */
export async function deleteCollection(seen: Collection, reason = ''): Promise<void> {
  const subject = subjectOf(seen);
  await write('DELETE /collections/:id', conditionalRequest(seen), subject, reason).catch(ifChanged(subject));
}

/**
 * Sets or removes the membership rule.
 * @throws the errors of `write`; 412 if there is a newer version
 */
export function saveRule(
  seen: Collection,
  rule: CollectionRule | undefined,
  reason = '',
): Promise<Collection> {
  const subject = subjectOf(seen);
  const saving =
    rule === undefined
      ? write('DELETE /collections/:id/rule', conditionalRequest(seen), subject, reason)
      : write('PUT /collections/:id/rule', { ...conditionalRequest(seen), body: rule }, subject, reason);
  return saving.catch(ifChanged(subject));
}

/**
 * Sets the minion's explicit memberships, or registers the minion if no ETag is given.
 * @throws the errors of `write`; 412 if there is a newer version or the minion is already registered
 */
export function saveMemberships(
  { master, id, etag }: { master: string; id: string; etag?: string },
  collections: readonly string[],
  reason = '',
): Promise<Minion> {
  const subject = { pillarenv: minionEnv(id, master), what: `the minion ${showName(id)}` };
  const headers: Record<string, string> = etag ? { 'if-match': etag } : { 'if-none-match': '*' };
  const request = { params: { master, id }, headers, body: { collections: [...collections] } };
  return write('PUT /masters/:master/minions/:id', request, subject, reason).catch(
    etag ? ifChanged(subject) : ifOutdated(`${subject.what} is already registered`),
  );
}

/** Deletes the inventory of a pending minion. @throws ApiError, 412 if there is a newer version */
export async function refusePending(seen: Inventory, reason: string): Promise<void> {
  const params = { master: seen.master, id: seen.minion_id };
  // Accepting a minion does not change its inventory's ETag, so check the state separately.
  const { state } = await call('GET /masters/:master/minions/:id/inventory', { params });
  if (state === 'accepted') throw outdated(`someone else has already accepted ${showName(params.id)}`);
  const headers = withReason(reason, { 'if-match': seen.etag });
  await call('DELETE /masters/:master/minions/:id/inventory', { params, headers }).catch(
    ifOutdated(`${showName(params.id)} has sent a newer inventory`),
  );
}

function subjectOf({ id }: { id: string }): Subject {
  return { pillarenv: collectionEnv(id), what: `the collection ${showName(id)}` };
}

function conditionalRequest({ id, etag }: Collection) {
  return { params: { id }, headers: { 'if-match': etag } };
}

function ifChanged({ what }: Subject): (thrown: unknown) => never {
  return ifOutdated(`someone else changed ${what} in the meantime. Review the current version and try again`);
}

/** Returns a `catch` handler that gives a 412 error a readable message. */
function ifOutdated(message: string): (thrown: unknown) => never {
  return (thrown) => {
    throw hasStatus(thrown, 412) ? outdated(message) : thrown;
  };
}

/** Refreshes the screen, so that the next attempt starts from the current version. */
function outdated(message: string): ApiError {
  refresh();
  return new ApiError(412, message);
}
