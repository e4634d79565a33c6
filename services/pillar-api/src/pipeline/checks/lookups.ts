import { setImmediate } from 'node:timers/promises';
import {
  ColonnadeError,
  getLookupName,
  isLookupSecret,
  LOOKUP_PILLAR_PREFIX,
  readOutline,
} from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { iterateRows } from '../../estate/estate.ts';
import {
  filterChangesByKind,
  type PillarRecordChange,
  type RecordChange,
} from '../../estate/pipeline-types.ts';
import { listPerMinionRecipes } from '../../generated-values/slots.ts';
import type { ChangeCheck, ChangeCheckDeps, ChangeFinding } from './check.ts';

type Store = ChangeCheckDeps['store'];

export const lookupCheck: ChangeCheck = {
  name: 'lookups',
  finds:
    'a pillar named `colonnade_secret/…` that cannot be looked up, and the first visible pillar in `MASTER.secrets`',
  reads: 'minions',
  async run({ store }, { door, records }) {
    const pillars = filterChangesByKind(records, 'pillar');
    return [
      ...(await checkSecretCollections(store, pillars, door === 'import')),
      ...pillars.flatMap(({ after }) => (after && isLookupSecret(after) ? checkContent(after) : [])),
      ...(await checkMasters(store, records)),
    ];
  },
};

function isNewLookupSecret({ kind, before, after }: RecordChange): boolean {
  return (
    kind === 'pillar' && after !== undefined && isLookupSecret(after) && !(before && isLookupSecret(before))
  );
}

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
    setImmediate().then(() => store.listPillars({ tgtTypes: ['collection'], tgtId }, page));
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

function checkContent(secret: PillarDraft): ChangeFinding[] {
  const { pillarenv, name } = secret;
  if (listPerMinionRecipes(secret).length > 0)
    return [
      {
        pillarenv,
        name,
        detail: `${name} has a recipe with per: minion, so looking it up will fail. Deliver it as an ordinary pillar`,
      },
    ];
  return [];
}

async function checkMasters(store: Store, records: readonly RecordChange[]): Promise<ChangeFinding[]> {
  const isSwitching = filterChangesByKind(records, 'master').some(
    ({ before, after }) => after?.serve === 'generation' && before?.serve !== 'generation',
  );
  const conflicts = records.some(isNewLookupSecret)
    ? isSwitching || (await store.listMasters()).some(({ serve }) => serve === 'generation')
    : isSwitching && (await hasLookupSecrets(store));
  const detail =
    'colonnade.secret fails on a master with serve: generation. If its pillar tree looks secrets up, use serve: live';
  return conflicts ? [{ detail }] : [];
}

async function hasLookupSecrets(store: Store): Promise<boolean> {
  // SQLite reads on this thread, so let other requests run between pages.
  const readPage: Store['listOutlines'] = (page) => setImmediate().then(() => store.listOutlines(page));
  for await (const pillar of iterateRows(readPage)) if (isLookupSecret(pillar)) return true;
  return false;
}
