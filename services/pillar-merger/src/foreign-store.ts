// A merge needs a token that the store lists, but nothing else ties a generation to the right store.
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  estateGetIncarnation,
  type InstallationFault,
  LOST_DATA_PAGE,
  startCall,
} from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit/scheduling';
import type { EstateCache } from './estate-cache.ts';

const TIMEOUT_MS = 2000;

export type ForeignStoreWatch = ReturnType<typeof createForeignStoreWatch>;

/**
 * Compares this merger's store with pillar-api's. It goes by the clock's incarnation, because a merger's MongoDB role
 * can't read the store's mark. While pillar-api doesn't answer, the last result stands.
 */
export function createForeignStoreWatch(bus: Pick<Bus, 'request'>, estate: EstateCache) {
  let last: { found: string; expected: string | undefined } | undefined;
  const readIncarnation = async () => (await estate.refresh(startCall(TIMEOUT_MS))).incarnation;
  const askApi = () => bus.request(estateGetIncarnation, {}, startCall(TIMEOUT_MS));
  const poll = coalesceCalls(async () => {
    const found = await readIncarnation();
    const expected = (await askApi().catch(() => undefined))?.incarnation;
    if (expected === undefined && last?.found === found) return;
    // A restore may have started a new incarnation between the two reads.
    if (expected === found || (await readIncarnation()) === found) last = { found, expected };
  });

  function getFault(): InstallationFault | undefined {
    if (last?.expected === undefined || last.expected === last.found) return undefined;
    return {
      place: 'pillar-merger',
      title: 'pillar-merger and pillar-api use different stores',
      detail: `This merger compiles no generations, because it reads the store ${last.found}, but pillar-api writes to ${last.expected}. Give both the same STORE_URL and volume, and restart the one that you change. See ${LOST_DATA_PAGE}.`,
    };
  }

  const read: EstateCache['read'] = async (call, compute, options) => {
    const outcome = await estate.read(call, compute, options);
    const { incarnation } = outcome.clock;
    if (last?.found !== incarnation || last.expected !== incarnation) await poll();
    const fault = getFault();
    if (fault === undefined) return outcome;
    throw new ColonnadeError('unavailable', `${fault.title}: check STORE_URL`, {
      reason: 'installation_mismatch',
    });
  };
  /** `read` is the cache's, but fails on a foreign store. */
  return { poll, getFault, read };
}
