import { randomUUID } from 'node:crypto';
import type { InboxOwner } from '@colonnade/bus';
import { type ExpectedKeyring, startCall, TGT_TYPES } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { KmsClient } from '../kms/kms.ts';
import { findUndecryptable } from '../kms/kms-check.ts';

/** A store's own identity. It has no `installation` until it has been matched with a keyring. */
export type StoreMark = InboxOwner &
  Pick<ExpectedKeyring, 'key'> & {
    isImported?: boolean;
    /** See `KeyringIdentity`. The list only grows, because an outdated keyring reports fewer. */
    undoneDestructionsMs?: number[];
    /** Whether unmarked streams had another store's events when this one was new. */
    hasPredecessor?: boolean;
    /** The code of the last `START_OVER`, until every secret is known to be readable. */
    acceptedLoss?: string | undefined;
    /** The inbox in which each subscription was seen, and since when another has been in its place. */
    inboxes?: Record<string, { incarnation: string; replacedAtMs?: number }>;
  };

const SAMPLES_PER_KEY = 20;
const SAMPLE_TIMEOUT_MS = 5000;

export async function readMark(store: EstateStore): Promise<StoreMark | undefined> {
  const text = await store.readInstallationMark();
  return text === undefined ? undefined : JSON.parse(text);
}

/** Reads the mark, and gives the store its ID if it has none. */
export async function readOrCreateMark(store: EstateStore): Promise<StoreMark> {
  const mark = await readMark(store);
  if (mark !== undefined) return mark;
  await swapMark(store, undefined, { storeId: randomUUID(), wasEmpty: await isEmpty(store) });
  return await readOrCreateMark(store);
}

/** @returns false if another process has changed the mark */
export function swapMark(store: EstateStore, from: StoreMark | undefined, to: StoreMark): Promise<boolean> {
  return store.swapInstallationMark({ from: from && JSON.stringify(from), to: JSON.stringify(to) });
}

async function isEmpty(store: EstateStore): Promise<boolean> {
  const page = { after: undefined, limit: 1 };
  return (
    (await store.listMasters()).length === 0 &&
    (await store.listServices(page)).rows.length === 0 &&
    (await store.listPillars({ tgtTypes: TGT_TYPES }, page)).rows.length === 0
  );
}

/**
 * Whether crypto-kms can decrypt the store's secrets, or undefined if there are none. One is proof enough, so a few
 * damaged values don't matter.
 */
export async function canDecryptSecrets(
  store: EstateStore,
  kms: Pick<KmsClient, 'check'>,
): Promise<boolean | undefined> {
  let hasSecrets = false;
  for (const kid of (await store.countKeyUse()).keys()) {
    const { rows } = await store.listSealed(kid, { after: undefined, limit: SAMPLES_PER_KEY });
    const samples = rows.map((row) => ({ context: row, value: row.value }));
    if ((await findUndecryptable(kms, samples, startCall(SAMPLE_TIMEOUT_MS))).size < rows.length) return true;
    hasSecrets ||= rows.length > 0;
  }
  return hasSecrets ? false : undefined;
}
