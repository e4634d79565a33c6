// Finds the stored lookup secrets that the pipeline would refuse today.
import { ColonnadeError, getLookupName, isLookupSecret } from '@colonnade/contracts';
import type { Clock, EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { FaultyLookupSecret } from '@colonnade/health';
import { BASE_ENV } from '@colonnade/merge';
import { coalesceCalls } from '@colonnade/service-kit';
import { batchKeys } from '../effects/key-batches.ts';
import { iterateRows } from '../estate/estate.ts';
import { readClockAndChangedKeys, readPartialSnapshot } from '../estate/read-snapshot.ts';
import { listNewPlainValues } from '../secrets/lookup-secret.ts';
import { toReadableOutline } from '../secrets/readable.ts';

const SCOPE_KEY = 'scope:';

/** After its first call, the returned function reads only the scopes that have changed. */
export function createFaultyLookupSecretFinder(store: EstateStore): () => Promise<FaultyLookupSecret[]> {
  let last: { clock: Clock; faulty: FaultyLookupSecret[] } | undefined;
  return coalesceCalls(async () => {
    const { clock, changed } = await readClockAndChangedKeys(store, last?.clock);
    const faulty: FaultyLookupSecret[] = [];
    if (last === undefined || changed === 'all') {
      const readPage: EstateStore['listOutlines'] = (page) =>
        store.listPillars({ tgtTypes: ['root', 'collection', 'minion'] }, page);
      for await (const pillar of iterateRows(readPage)) faulty.push(...findFault(pillar));
    } else {
      const scopes = new Set(
        changed.filter((key) => key.startsWith(SCOPE_KEY)).map((key) => key.slice(SCOPE_KEY.length)),
      );
      for (const entry of last.faulty) if (!scopes.has(entry.pillar.pillarenv)) faulty.push(entry);
      for await (const batch of batchKeys([...scopes].filter((scope) => !/^task(?:_tpl)?:/u.test(scope))))
        for (const pillars of (await readPartialSnapshot(store, { scopes: batch })).scopes.values())
          for (const pillar of pillars) faulty.push(...findFault(pillar));
    }
    last = { clock, faulty };
    return faulty;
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
