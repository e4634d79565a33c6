// Decides which records of the sample estate a trial can leave behind.
import { hasOutline, minionEnv } from '@colonnade/contracts/basics';
import { sampleCollections, sampleMasters, sampleMinions, samplePillars } from '@colonnade/embedded';
import {
  getExplicitCollections,
  type Mutation,
  type PillarRecord,
  type RowByTable,
} from '@colonnade/estate-store';

export const TRIAL_TABLES = [
  'masters',
  'minions',
  'collections',
  'pillars',
  'inventories',
  'tokens',
  'tasks',
  'services',
  'schemas',
  'repositories',
  'protections',
  'proposed',
] as const;

export type TrialEstate = { [Table in (typeof TRIAL_TABLES)[number]]: readonly RowByTable[Table][] };

/** `label` names the record for the operator. */
export type SampleRecord = { label: string; deletion: Mutation; isKept: boolean };

/** A new trial writes its admin token, and then each record of the sample, before anyone else can write. */
const LAST_SAMPLE_TICK = 1 + [sampleMasters, sampleCollections, sampleMinions, samplePillars].flat().length;

/**
 * Lists what is left of the sample, in an order in which it can be deleted. A record is kept if the user has changed it,
 * or if anything that stays depends on it. A minion or collection that stays keeps its pillars.
 * @param teams the teams in colonnade.yaml, which may own collections
 */
export function listSampleRecords(estate: TrialEstate, teams: unknown): SampleRecord[] {
  const isNamed = createNameSearch([
    estate.tokens.map(({ scopedRoles, inventoriesOf }) => [scopedRoles, inventoriesOf]),
    estate.tasks.map(({ minions, collections }) => [minions, collections]),
    estate.services.map(({ subscription }) => subscription),
    estate.schemas.map(({ collectionId }) => collectionId),
    estate.repositories.map(({ owns, team }) => [owns, team]),
    estate.protections.map(({ collection }) => collection),
    estate.proposed.map(({ content }) => content),
  ]);
  const isNamedByTeam = createNameSearch(teams);
  const ownedKinds = estate.repositories.flatMap(({ owns }) => owns.map(({ kind }) => kind));
  const isUsed = (name: string) => ownedKinds.includes('all') || isNamed(name);
  const ownPillars = estate.pillars.filter((pillar) => !isUnchangedSamplePillar(pillar));

  const keptMinions = estate.minions.filter((minion) => {
    const { master, id } = minion;
    const original = sampleMinions.find((sample) => sample.master === master && sample.id === id);
    return (
      original?.collections.join() !== getExplicitCollections(minion).join() ||
      isUsed(id) ||
      estate.inventories.some((inventory) => inventory.master === master && inventory.id === id) ||
      ownPillars.some(({ pillarenv }) => pillarenv === minionEnv(id, master))
    );
  });
  const isCollectionKept = ({ id, tick }: RowByTable['collections']): boolean =>
    tick > LAST_SAMPLE_TICK ||
    !sampleCollections.some((sample) => sample.id === id) ||
    isUsed(id) ||
    isNamedByTeam(id) ||
    keptMinions.some(({ collections }) => collections.includes(id)) ||
    ownPillars.some(({ tgtType, tgtId }) => tgtType === 'collection' && tgtId === id) ||
    estate.collections.some((child) => child.parentId === id && isCollectionKept(child));
  const keptCollectionIds = estate.collections.filter(isCollectionKept).map(({ id }) => id);

  // A directive passes a secret to its technique by name.
  const referrers = ownPillars.filter(
    ({ name, value }) => hasOutline(value) || /^(?:directive|technique)\//u.test(name),
  );
  const isReferenced = createNameSearch(referrers.map(({ value }) => value));
  const mayMergeDeeply = ownPillars.some(({ name }) => name === 'colonnade_merge');
  const isPillarKept = (pillar: PillarRecord): boolean => {
    const { pid, name, tgtType, tgtId, pillarenv } = pillar;
    if (!isUnchangedSamplePillar(pillar) || isUsed(pid)) return true;
    if (tgtType === 'collection') return keptCollectionIds.includes(tgtId);
    if (tgtType === 'minion')
      return keptMinions.some(({ master, id }) => pillarenv === minionEnv(id, master));
    return (
      ownedKinds.includes('root') ||
      isReferenced(name) ||
      estate.schemas.some((schema) => schema.name === name) ||
      (mayMergeDeeply && ownPillars.some((override) => override.name === name))
    );
  };

  const pillars = estate.pillars.filter(isAtSamplePlace).map(
    (pillar): SampleRecord => ({
      label: `pillar ${pillar.name} in ${describeScope(pillar)}`,
      deletion: { kind: 'pillar.delete', pid: pillar.pid, expectTick: pillar.tick },
      isKept: isPillarKept(pillar),
    }),
  );
  const minions = estate.minions
    .filter(({ master, id }) => sampleMinions.some((sample) => sample.master === master && sample.id === id))
    .map(
      (minion): SampleRecord => ({
        label: `minion ${minion.id}`,
        deletion: { kind: 'minion.delete', master: minion.master, id: minion.id, expect: minion.tick },
        isKept: keptMinions.includes(minion),
      }),
    );
  // The sample lists each parent before its children.
  const collections = sampleCollections
    .toReversed()
    .flatMap((sample) => estate.collections.filter(({ id }) => id === sample.id))
    .map(
      ({ id, tick }): SampleRecord => ({
        label: `collection ${id}`,
        deletion: { kind: 'collection.delete', id, expect: tick },
        isKept: keptCollectionIds.includes(id),
      }),
    );
  const masters = estate.masters
    .filter(({ id }) => sampleMasters.some((sample) => sample.id === id))
    .map(
      ({ id, tick }): SampleRecord => ({
        label: `master ${id}`,
        deletion: { kind: 'master.delete', id, expect: tick },
        isKept:
          tick > LAST_SAMPLE_TICK ||
          isUsed(id) ||
          [...keptMinions, ...estate.inventories].some(({ master }) => master === id),
      }),
    );
  return [...pillars, ...minions, ...collections, ...masters];
}

function isAtSamplePlace({ name, tgtType, tgtId, pillarenv }: PillarRecord): boolean {
  return samplePillars.some(({ target, ...sample }) => {
    if (sample.name !== name || target.tgt_type !== tgtType) return false;
    if (target.tgt_type === 'collection') return target.collection_id === tgtId;
    return pillarenv === (target.tgt_type === 'root' ? 'base' : minionEnv(target.minion_id, target.master));
  });
}

/** Goes by the tick, because secrets can't be compared, and a user may have recreated one under the same name. */
const isUnchangedSamplePillar = (pillar: PillarRecord): boolean =>
  pillar.tick <= LAST_SAMPLE_TICK && pillar.createdAtMs === pillar.updatedAtMs && isAtSamplePlace(pillar);

function describeScope({ tgtType, tgtId, pillarenv }: PillarRecord): string {
  return tgtType === 'collection' ? tgtId : pillarenv.replace(/^minion_id:|;master:.*/gu, '');
}

/** Looks for a name as a whole word. A chance match only keeps a record that could have gone. */
function createNameSearch(records: unknown): (name: string) => boolean {
  const text = JSON.stringify([records], (_key, value) => (typeof value === 'bigint' ? null : value));
  const words = new Set(text.match(/[\w.-]+/gu));
  return (name) => words.has(name);
}
