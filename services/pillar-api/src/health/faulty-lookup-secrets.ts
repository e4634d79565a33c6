// Finds the stored lookup secrets that the pipeline would refuse today.
import { ColonnadeError, getLookupName, isLookupSecret, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { Clock, EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { FaultyLookupSecret } from '@colonnade/health';
import { BASE_ENV } from '@colonnade/merge';
import { coalesceCalls } from '@colonnade/service-kit';
import { iterateRows } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { listNewPlainValues } from '../secrets/lookup-secret.ts';
import { toReadableOutline } from '../secrets/readable.ts';

const SCOPE_KEY = 'scope:';

/** After its first call, the returned function reads only the lookup secrets that have changed or were faulty. */
export function createFaultyLookupSecretFinder(store: EstateStore): () => Promise<FaultyLookupSecret[]> {
  let last: { clock: Clock; faulty: FaultyLookupSecret[] } | undefined;
  return coalesceCalls(async () => {
    const { clock, changed } = await readClockAndChangedKeys(store, last?.clock);
    const faultByPid = new Map<string, FaultyLookupSecret>();
    const check = (pillar: PillarRecord) => {
      for (const entry of findFault(pillar)) faultByPid.set(pillar.pid, entry);
    };
    if (last === undefined || changed === 'all') {
      const search = {
        tgtTypes: ['root', 'collection', 'minion'],
        namePrefix: LOOKUP_PILLAR_PREFIX,
      } as const;
      for await (const pillar of iterateRows((page) => store.searchPillars(search, page))) check(pillar);
    } else {
      const scopes = new Set(
        changed.filter((key) => key.startsWith(SCOPE_KEY)).map((key) => key.slice(SCOPE_KEY.length)),
      );
      const stalePids: string[] = [];
      for (const entry of last.faulty)
        if (scopes.has(entry.pillar.pillarenv)) stalePids.push(entry.pillar.pid);
        else faultByPid.set(entry.pillar.pid, entry);
      for await (const pid of batchKeys(stalePids))
        for (const pillar of await store.pickPillars({ pid })) check(pillar);
      const written = { name: { begins: LOOKUP_PILLAR_PREFIX }, tick: { above: last.clock.tick } };
      for await (const pillarenv of batchKeys([...scopes].filter((scope) => !/^task(?:_tpl)?:/u.test(scope))))
        for (const pillar of await store.pickPillars({ pillarenv, ...written })) check(pillar);
    }
    last = { clock, faulty: [...faultByPid.values()] };
    return last.faulty;
  });
}

function findFault(record: PillarRecord): FaultyLookupSecret[] {
  const { pid, name, pillarenv, tgtType } = record;
  if (getLookupName(name) === undefined) return [];
  const pillar = { pid, name, pillarenv };
  try {
    if (!isLookupSecret(record)) return [{ pillar, fault: 'visible' }];
    if (tgtType === 'root' && pillarenv !== BASE_ENV) return [{ pillar, fault: 'root_env' }];
    const hasPlainValues = listNewPlainValues(toReadableOutline(record), undefined).length > 0;
    return hasPlainValues ? [{ pillar, fault: 'unencrypted' }] : [];
  } catch (error) {
    // The check of references reports a damaged outline.
    if (error instanceof ColonnadeError && error.code === 'value_invalid') return [];
    throw error;
  }
}
