import { parseEnv } from '@colonnade/contracts';
import { valuesEqual } from '@colonnade/value';
import type { PillarRecord } from '../../records/pillars.ts';
import { getKid } from '../../rules/key-use.ts';
import { toMinionKey } from '../../rules/page.ts';
import type { Connection, Tables } from '../connection.ts';
import { toPillar } from '../documents.ts';
import { readClosedKids } from '../key-use.ts';
import { shortHash } from './fields.ts';
import type { AdoptionProblem } from './validate-document.ts';

/** The targets that the adopted pillars need and the estate does not have yet. */
export type MissingTargets = {
  masters: Set<string>;
  /** Each entry is `master/id`. */
  minions: Set<string>;
  /** Maps each collection ID to the owner named in the pillarenv. */
  collections: Map<string, string>;
};

/** The result of comparing a record with the estate: its problems, or that it was adopted earlier. */
export type EstateComparison = { problems: readonly AdoptionProblem[]; isAdopted: boolean };

/** Compares one chunk with the estate. Call it for each chunk of a collection in turn. */
export type EstateComparer = (records: readonly PillarRecord[]) => Promise<EstateComparison[]>;

/**
 * Compares valid records with the estate and with each other, checking their targets and looking for collisions. Adds
 * the missing targets of the accepted records to `missing`.
 */
export function createEstateComparer(
  connection: Connection,
  inPlace: boolean,
  missing: MissingTargets,
): EstateComparer {
  const isDuplicate = createDuplicateDetector();
  return async (records) => {
    const { tables } = connection;
    const owners = await readOwners(tables, records);
    const fleet = await readFleet(tables, records);
    const closedKids = await readClosedKids(tables, connection.limit);
    const { taken, adopted } = await findCollisions(tables, records, inPlace);
    return records.map((record) => {
      if (adopted.has(record)) return { problems: [], isAdopted: true };
      const kid = getKid(record.value);
      const problems: AdoptionProblem[] = [
        ...(taken.has(record) ? (['taken'] as const) : []),
        ...(kid !== undefined && closedKids.includes(kid) ? (['kid_closed'] as const) : []),
        ...(hasOtherOwner(record, owners, missing) ? (['owner'] as const) : []),
      ];
      if (problems.length === 0 && isDuplicate(record)) problems.push('twice');
      if (problems.length === 0) recordMissingTargets(record, owners, fleet, missing);
      return { problems, isAdopted: false };
    });
  };
}

function hasOtherOwner(
  { tgtType, pillarenv }: PillarRecord,
  owners: ReadonlyMap<string, string>,
  missing: MissingTargets,
): boolean {
  const env = parseEnv(pillarenv);
  if (env.kind !== 'collection' || tgtType !== 'collection') return false;
  const owner = owners.get(env.collectionId) ?? missing.collections.get(env.collectionId);
  return owner !== undefined && owner !== env.userSub;
}

function recordMissingTargets(
  { tgtType, pillarenv }: PillarRecord,
  owners: ReadonlyMap<string, string>,
  fleet: { masters: ReadonlySet<string>; minions: ReadonlySet<string> },
  missing: MissingTargets,
): void {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection' && tgtType === 'collection' && !owners.has(env.collectionId)) {
    missing.collections.set(env.collectionId, env.userSub ?? '');
  }
  if (env.kind === 'minion' && tgtType === 'minion') {
    if (!fleet.masters.has(env.master)) missing.masters.add(env.master);
    const key = toMinionKey({ master: env.master, id: env.minionId });
    if (!fleet.minions.has(key)) missing.minions.add(key);
  }
}

/** Detects a record whose pid or key was already seen. Such duplicates can exist until the unique index is created. */
function createDuplicateDetector(): (record: PillarRecord) => boolean {
  const pids = new Set<string>();
  const keys = new Set<string>();
  return ({ pid, tgtType, tgtId, name, pillarenv }) => {
    const key = shortHash(JSON.stringify([tgtType, tgtId, name, pillarenv]));
    if (pids.has(pid) || keys.has(key)) return true;
    pids.add(pid);
    keys.add(key);
    return false;
  };
}

async function readOwners(tables: Tables, records: readonly PillarRecord[]): Promise<Map<string, string>> {
  const ids = records.filter(({ tgtType }) => tgtType === 'collection').map(({ tgtId }) => tgtId);
  const cursor = tables.collections.find({ _id: { $in: ids } });
  return new Map((await cursor.toArray()).map(({ _id, owner }) => [_id, owner]));
}

async function readFleet(tables: Tables, records: readonly PillarRecord[]) {
  const envs = records.map(({ pillarenv }) => parseEnv(pillarenv)).filter((env) => env.kind === 'minion');
  const options = { projection: { _id: 1 } } as const;
  const masters = tables.masters.find({ _id: { $in: envs.map(({ master }) => master) } }, options);
  const keys = envs.map(({ master, minionId: id }) => toMinionKey({ master, id }));
  const minions = tables.minions.find({ _id: { $in: keys } }, options);
  return {
    masters: new Set((await masters.toArray()).map(({ _id }) => _id)),
    minions: new Set((await minions.toArray()).map(({ _id }) => _id)),
  };
}

/**
 * Finds the records whose pid or key already exists in the estate. They are `adopted` if an earlier, possibly
 * interrupted adoption stored the same document, and `taken` otherwise.
 */
async function findCollisions(tables: Tables, records: readonly PillarRecord[], inPlace: boolean) {
  const taken = new Set<PillarRecord>();
  const adopted = new Set<PillarRecord>();
  const filter = { pid: { $in: records.map(({ pid }) => pid) } };
  const versions = await tables.versions.find(filter, { projection: { pid: 1 } }).toArray();
  const pids = new Set(versions.map(({ pid }) => pid));
  for (const record of records) {
    const { tgtType: tgt_type, tgtId: tgt_id, name, pillarenv } = record;
    // When adopting in place, the document would match itself.
    const existing = inPlace ? null : await tables.pillars.findOne({ tgt_type, tgt_id, name, pillarenv });
    if (existing !== null && isSamePillar(toPillar(existing), record)) adopted.add(record);
    else if (existing !== null || pids.has(record.pid)) taken.add(record);
  }
  return { taken, adopted };
}

function isSamePillar(pillar: PillarRecord, record: PillarRecord): boolean {
  const { pid, isSecret, value } = record;
  return pillar.pid === pid && pillar.isSecret === isSecret && valuesEqual(pillar.value, value);
}
