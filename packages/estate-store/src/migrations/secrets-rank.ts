// Up to 0.7.0, `MASTER.secrets` ranked like any other collection. The migration notes the clock at which that ends, and
// the check before it reads the records that decide whether a value changes.
import { LOOKUP_COLLECTION_SUFFIX, LOOKUP_ENV_SEPARATOR } from '@colonnade/contracts/lookup-names';
import type {
  CollectionRecord,
  MasterRecord,
  MinionRecord,
  PillarRecord,
} from '@colonnade/contracts/records';
import { unpackValueText } from '../records/value-text.ts';
import type { Db } from '../sqlite/connection.ts';

/** The metadata that holds that clock. A store that was never migrated lacks it. */
export const RANKED_SINCE_KEY = 'secrets-ranked-since';

export type RankInputs = {
  collections: CollectionRecord[];
  masters: Pick<MasterRecord, 'id' | 'envs'>[];
  minions: Pick<MinionRecord, 'master' | 'id' | 'collections'>[];
  pillars: PillarRecord[];
};

/** Unless this is true, no minions are read, and only the pillars whose names look like an environment's value. */
export function hasSecretsCollection({ collections, masters }: Pick<RankInputs, 'collections' | 'masters'>) {
  const ids = new Set(collections.map(({ id }) => id));
  return masters.some(({ id }) => ids.has(id + LOOKUP_COLLECTION_SUFFIX));
}

/** Uses only the columns that every release has. */
export function readRankInputsFromFile(db: Db): RankInputs {
  const collections = db
    .all<{ id: string; parent: string | null; owner: string }>(
      'SELECT id, parent_id AS parent, owner FROM collections',
    )
    .map(({ id, parent, owner }) => ({ id, name: id, parentId: parent ?? undefined, owner, tick: 0 }));
  const masters = db
    .all<{ id: string; envs: string }>('SELECT id, envs FROM masters')
    .map(({ id, envs }) => ({ id, envs: JSON.parse(envs) as string[] }));
  if (!hasSecretsCollection({ collections, masters }))
    return { collections, masters, minions: [], pillars: readPillars(db, LOOKUP_ENV_SEPARATOR) };
  const minions = db
    .all<{ master: string; id: string; ids: string }>(
      `SELECT master, minion_id AS id, json_group_array(collection_id ORDER BY position) AS ids
      FROM minion_collections GROUP BY master, minion_id`,
    )
    .map(({ master, id, ids }) => ({ master, id, collections: JSON.parse(ids) as string[] }));
  return { collections, masters, minions, pillars: readPillars(db, '') };
}

function readPillars(db: Db, namePart: string): PillarRecord[] {
  return db
    .all<Omit<PillarRecord, 'value' | 'isSecret'> & { value: string; isSecret: number }>(
      `SELECT pid, tgt_type AS tgtType, tgt_id AS tgtId, name, pillarenv, value, is_secret AS isSecret, tick,
        created_by AS createdBy, updated_by AS updatedBy, created_at_ms AS createdAtMs, updated_at_ms AS updatedAtMs
      FROM pillars WHERE tgt_type IN ('root', 'collection', 'minion') AND instr(name, ?) > 0`,
      namePart,
    )
    .map((row) => ({ ...row, value: unpackValueText(row.value), isSecret: row.isSecret === 1 }));
}
