import { hasEncMarker, LIMITS, startCall, TGT_TYPES } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { coalesceCalls, pause } from '@colonnade/service-kit/scheduling';
import { readMark, swapMark } from '../installation/store-mark.ts';
import { createKmsClient } from '../kms/kms.ts';
import { findUndecryptable } from '../kms/kms-check.ts';
import type { HealthSources } from './evidence.ts';

const KMS_TIMEOUT_MS = 30_000;
/** A search that takes longer continues in the background, for a later report. */
const WAIT_MS = 1000;

/**
 * Finds the secrets that `START_OVER` has left without a key. Each test is audited, so a process tests all of them
 * once, and from then on only the unreadable ones that have changed.
 */
export function createUnreadableSecretFinder({ store, bus }: HealthSources): () => Promise<PillarRecord[]> {
  const kms = createKmsClient(bus);
  let searchedLoss: string | undefined;
  let unreadable: PillarRecord[] = [];

  async function filterUnreadable(pillars: readonly PillarRecord[]): Promise<PillarRecord[]> {
    const secrets = pillars.filter(({ value }) => hasEncMarker(value));
    const values = secrets.map((pillar) => ({ context: pillar, value: pillar.value }));
    const failed = await findUndecryptable(kms, values, startCall(KMS_TIMEOUT_MS));
    return secrets.filter((_, index) => failed.has(index));
  }

  async function testAll(): Promise<PillarRecord[]> {
    const found: PillarRecord[] = [];
    let after: string | undefined;
    do {
      const page = await store.listPillars({ tgtTypes: TGT_TYPES }, { after, limit: LIMITS.pageRows });
      found.push(...(await filterUnreadable(page.rows)));
      after = page.next;
    } while (after !== undefined);
    return found;
  }

  async function testChanged(): Promise<PillarRecord[]> {
    const unchanged: PillarRecord[] = [];
    const changed: PillarRecord[] = [];
    for (const { pid, tick } of unreadable) {
      const pillar = await store.getPillar(pid);
      if (pillar) (pillar.tick === tick ? unchanged : changed).push(pillar);
    }
    return [...unchanged, ...(await filterUnreadable(changed))];
  }

  const search = coalesceCalls(async () => {
    const mark = await readMark(store);
    if (mark?.acceptedLoss === undefined) {
      unreadable = [];
      return;
    }
    unreadable = await (mark.acceptedLoss === searchedLoss ? testChanged() : testAll());
    searchedLoss = mark.acceptedLoss;
    if (unreadable.length === 0) await swapMark(store, mark, { ...mark, acceptedLoss: undefined });
  });
  return async () => {
    await Promise.race([search(), pause(WAIT_MS, undefined, { ref: false })]);
    return unreadable;
  };
}
