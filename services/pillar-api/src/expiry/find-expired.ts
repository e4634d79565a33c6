import type { ApiTokenRecord } from '@colonnade/estate-store';
import { listAuthors } from '../approvals/proposal.ts';
import { isForceExpired, isSignIn } from '../auth/api-token.ts';
import { getTokenHolder } from '../auth/person.ts';
import { isRevocation } from '../auth/revocations.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { getMinionPath } from '../estate/estate-events.ts';
import type { EstateWrite } from '../estate/pipeline-types.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { draftInventoryDeletion } from '../minions/delete-inventory.ts';
import { draftTaskDeletion } from '../tasks/delete-task.ts';

/** A record's deletion, and its names in the audit log. */
export type ExpiredRecord = { resource: string; name: string; path: string; deletion: EstateWrite };
export type FindExpired = (estate: Estate, beforeMs: number) => AsyncIterable<ExpiredRecord>;

const NEVER = Number.POSITIVE_INFINITY;

export async function* findOldTasks(estate: Estate, beforeMs: number): AsyncIterable<ExpiredRecord> {
  for await (const task of iterateRows((page) => estate.store.listTasks({}, page))) {
    if ((task.endedAtMs ?? task.expiresAtMs ?? NEVER) >= beforeMs) continue;
    const path = `/tasks/${encodeURIComponent(task.id)}`;
    yield { resource: 'tasks', name: task.id, path, deletion: await draftTaskDeletion(estate, task) };
  }
}

export async function* findOldPendingMinions(
  { store }: Estate,
  beforeMs: number,
): AsyncIterable<ExpiredRecord> {
  for await (const inventory of iterateRows((page) => store.listInventories({ accepted: false }, page))) {
    if (inventory.receivedAtMs >= beforeMs) continue;
    const path = `${getMinionPath(inventory)}/inventory`;
    yield { resource: 'inventories', name: inventory.id, path, deletion: draftInventoryDeletion(inventory) };
  }
}

export async function* findOldTokens({ store }: Estate, beforeMs: number): AsyncIterable<ExpiredRecord> {
  const tokens = (await store.listTokens()).filter((token) => !isSignIn(token) && !isRevocation(token));
  const neededIds = await findNeededTokens(store, tokens);
  for (const token of tokens) {
    const { id, tick: expect, expiresAtMs = NEVER, lastUsedAtMs = 0 } = token;
    // A force-expired token marks a retired bootstrap token, or a deletion that crypto-kms has yet to hear of.
    if (Math.max(expiresAtMs, lastUsedAtMs) >= beforeMs || isForceExpired(token) || neededIds.has(id))
      continue;
    const mutations = [{ kind: 'token.delete', id, expect }] as const;
    yield { resource: 'tokens', name: id, path: `/tokens/${id}`, deletion: { mutations } };
  }
}

/**
 * Revoking a person follows each token to those that it created, so no link of that chain may go missing. Deleting a
 * token would also void its open proposals and approvals.
 */
async function findNeededTokens(
  store: Estate['store'],
  tokens: readonly ApiTokenRecord[],
): Promise<Set<string>> {
  const creators = tokens.flatMap((token) => getTokenHolder(token).tokens.slice(1));
  const reviewers = (await readOpenProposals(store))
    .flatMap((proposal) => [...listAuthors(proposal), ...proposal.approvals.map(({ person }) => person)])
    .flatMap((person) => person.tokens);
  return new Set([...creators, ...reviewers].map(({ id }) => id));
}
