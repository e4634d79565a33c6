// In top.sls, `'*'` means the minions of one master, whereas `base` reaches those of every master.
import type { ListResponseItem } from '@colonnade/api-client';
import {
  type BulkRecord,
  type CollectionRule,
  formatShortList,
  getStarCollectionId,
} from '@colonnade/contracts';
import type { ConversionResult, StoredCollection } from '@colonnade/estate-files';
import { fromPlain, valuesEqual, valuesEqualWithKeyOrder } from '@colonnade/value';
import { listMarkers } from '@colonnade/value/outline';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';

type PillarRecord = Extract<BulkRecord, { kind: 'pillar' }>;
type StoredPillar = ListResponseItem<'POST /pillars/search'>;
export type OwnedCollection = StoredCollection & { owner: string };
type Options = { master: string; stored: OwnedCollection | undefined; replaceSecrets: boolean };

const TOP_FILE = 'top.sls';
const MAX_NAMES = 10;

export const isForAllMinions = (record: BulkRecord): record is PillarRecord =>
  record.kind === 'pillar' && record.tgt_type === 'root';

/**
 * Moves a tree's pillars for `'*'` into a collection of its master's minions.
 *
 * `base` is never written, because a master that joins later would get the values too. A name that it already has may
 * come from an earlier import of this tree, and a copy could be merged with it, or hide a rotated secret. So an equal
 * value stays where it is. A different one overrides it only if other masters need the pillar in `base`.
 */
export async function limitStarToMaster(
  session: Session,
  converted: ConversionResult,
  { master, stored, replaceSecrets }: Options,
): Promise<ConversionResult> {
  const id = getStarCollectionId(master);
  const api = session.api();
  const { items: masters } = await api.call('GET /masters', { query: { limit: '2' } });
  const isBaseShared = masters.some((other) => other.id !== master);
  const search = (scope: string) => Array.fromAsync(searchPillars(api, { scopes: [scope] }));
  const base = new Map((await search('base')).map((pillar) => [pillar.name, pillar]));
  if (stored !== undefined)
    for (const { name } of await search(`collection:${id};user:${stored.owner}`)) base.delete(name);

  const problems = [...converted.problems];
  const inherited: string[] = [];
  const overridden: string[] = [];
  const toMove: string[] = [];
  const records = converted.records.flatMap((record): BulkRecord[] => {
    if (!isForAllMinions(record)) return [record];
    const existing = base.get(record.name);
    if (existing !== undefined && isSamePlainValue(existing, record)) {
      inherited.push(record.name);
      return [];
    }
    if (existing !== undefined && !isBaseShared) {
      toMove.push(record.name);
      return [];
    }
    if (existing !== undefined) overridden.push(record.name);
    if (existing !== undefined && hasSecret(existing) && !replaceSecrets) {
      const reason = `${JSON.stringify(record.name)} is already a secret in base. Leave it out, or add --replace-secrets to give the minions of ${master} the value in the files`;
      problems.push({ file: TOP_FILE, reason });
    }
    return [{ ...record, tgt_type: 'collection', collection_id: id }];
  });

  const rule: CollectionRule = { field: 'master', op: 'eq', value: master };
  if (toMove.length > 0) {
    const steps = [
      ...(stored === undefined ? [`colonnade collection create ${id}`] : []),
      ...(stored?.rule === undefined
        ? [`echo '${JSON.stringify(rule)}' | colonnade collection rule set ${id} --file -`]
        : []),
      `colonnade pillar move NAME --base --to-collection ${id}`,
    ];
    const reason = `base already has ${formatShortList(toMove, MAX_NAMES)}, and would give this tree's values to any master that joins. Move each one to the collection of ${master}, and import again: ${steps.join('; ')}`;
    problems.push({ file: TOP_FILE, reason });
  }
  const warnings = [
    inherited.length > 0 &&
      `base already has ${formatShortList(inherited, MAX_NAMES)}, and applies to every master. To limit one to ${master}, run "colonnade pillar move NAME --base --to-collection ${id}" after the import`,
    overridden.length > 0 &&
      `base also has ${formatShortList(overridden, MAX_NAMES)}, which the minions of other masters still get. If one came from this tree, run "colonnade pillar delete NAME --base" after the import`,
    stored?.rule !== undefined &&
      !valuesEqual(stored.rule, fromPlain(rule)) &&
      `${id} keeps its membership rule; check that it covers "*" of ${master}`,
  ].flatMap((text) => (text === false ? [] : { file: TOP_FILE, reason: `warning: ${text}` }));
  const { name = `Every minion of ${master}`, parent_id = null } = stored ?? {};
  const collection: BulkRecord[] =
    stored?.rule === undefined ? [{ kind: 'collection', id, name, parent_id, rule }] : [];
  return {
    ...converted,
    records: [...collection, ...records],
    problems,
    notes: [...converted.notes, ...warnings],
  };
}

function isSamePlainValue(existing: StoredPillar, record: PillarRecord): boolean {
  if (existing.outline !== undefined)
    return record.outline !== undefined && valuesEqualWithKeyOrder(existing.outline, record.outline);
  if (existing.is_secret || record.is_secret || record.value === undefined) return false;
  return valuesEqualWithKeyOrder(existing.value, record.value);
}

function hasSecret({ is_secret, outline }: StoredPillar): boolean {
  if (outline === undefined) return is_secret;
  return listMarkers(outline).some(({ tag }) => tag === '!sealed' || tag === '!generate');
}
