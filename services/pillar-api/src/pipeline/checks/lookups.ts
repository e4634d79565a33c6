import {
  ColonnadeError,
  getLookupName,
  isLookupSecret,
  LOOKUP_PILLAR_PREFIX,
  readOutline,
} from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { iterateRows } from '../../estate/estate.ts';
import { filterChangesByKind, type PillarRecordChange } from '../../estate/pipeline-types.ts';
import type { ChangeCheck, ChangeCheckDeps, ChangeFinding } from './check.ts';

type Store = ChangeCheckDeps['store'];

export const lookupCheck: ChangeCheck = {
  name: 'lookups',
  finds: 'the first visible pillar in `MASTER.secrets`',
  reads: 'minions',
  run: ({ store }, { door, records }) =>
    checkSecretCollections(store, filterChangesByKind(records, 'pillar'), door === 'import'),
};

/** Catches a forgotten or misspelled prefix in `MASTER.secrets`, which contains all of a master's minions. */
async function checkSecretCollections(
  store: Store,
  pillars: readonly PillarRecordChange[],
  isImport: boolean,
): Promise<ChangeFinding[]> {
  const candidates = pillars.flatMap(({ after, isRestored }) => {
    if (after?.tgtType !== 'collection' || !after.tgtId.endsWith('.secrets')) return [];
    return isHidden(after) || getLookupName(after.name) !== undefined ? [] : { ...after, isRestored };
  });
  const findings: ChangeFinding[] = [];
  for (const [collection, visible] of Map.groupBy(candidates, ({ tgtId }) => tgtId)) {
    if (!(await isOnlyForLookups(store, collection))) continue;
    for (const { pillarenv, name, isRestored } of visible) {
      const suggestion = LOOKUP_PILLAR_PREFIX + name.replace(/^colonnade[^/]*\//iu, '');
      const detail = `${collection} holds lookup secrets, but ${name} is an ordinary pillar, which every minion in the collection receives. Name it ${suggestion}, or put it in another collection`;
      if (isImport || isRestored) findings.push({ pillarenv, name, detail });
      else findings.push({ pillarenv, name, detail, error: new ColonnadeError('unprocessable', detail) });
    }
  }
  return findings;
}

async function isOnlyForLookups(store: Store, tgtId: string): Promise<boolean> {
  const readPage: Store['listOutlines'] = (page) =>
    store.listPillars({ tgtTypes: ['collection'], tgtId }, page);
  let hasSecrets = false;
  for await (const pillar of iterateRows(readPage)) {
    if (!isHidden(pillar)) return false;
    hasSecrets ||= isLookupSecret(pillar);
  }
  return hasSecrets;
}

function isHidden({ isSecret, value }: Pick<PillarDraft, 'isSecret' | 'value'>): boolean {
  return isSecret && readOutline(value)?.hidden === true;
}
