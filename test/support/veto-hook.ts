import type { ApiClient } from '@colonnade/embedded';
import { areGenerationsIdle } from './generations-idle.ts';
import { waitFor } from './wait-for.ts';

type Generation = { id: string; causes?: string[] };

/** Waits until the generation that the first node-ready hook starts has ended. Change nothing else meanwhile. */
export async function waitForVetoHook(api: ApiClient): Promise<void> {
  const hasEnded = async () => {
    const { last } = (await api.call('GET', '/generations/current')).value as { last: string | null };
    const { causes = [] } = (await api.call('GET', `/generations/${last}`)).value as Generation;
    return causes.includes('the first node-ready hook') && (await areGenerationsIdle(api));
  };
  await waitFor('the hook to be noticed', hasEnded, { limitMs: 120_000, everyMs: 200 });
}
