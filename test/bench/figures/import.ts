import type { ApiClient } from '@colonnade/embedded';
import { generateDatabaseName } from '@colonnade/test-support/mongo';
import { type Db, type Document, MongoClient } from 'mongodb';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';
import { importRecords, startBenchStack } from '../support/bench-stack.ts';

const MINIONS = 1000;
const PER_MINION = 10;
const PILLARS = MINIONS * PER_MINION;
const SECRET_EVERY = 5;
const COLLECTIONS = ['pillars', 'colonnade_versions'];

/** Times the import of one file of new pillars, from request to response. */
export const importFigure: BenchFigure = {
  name: 'import',
  about: '10,000 pillars imported into MongoDB, compared with a bare bulkWrite of the same documents',
  async measure({ repeats, report }) {
    await using bench = await startBenchStack('mongo');
    await bench.addMaster('m0');
    const ids = Array.from({ length: MINIONS }, (_, i) => `minion-${i}.example`);
    await importRecords(
      bench.api,
      ids.map((id) => ({ kind: 'minion', master: 'm0', id })),
    );
    await using client = new MongoClient(bench.storeLocation, {
      writeConcern: { w: 'majority', journal: true },
    });
    const estate = client.db();
    const bare = client.db(generateDatabaseName());
    await copyIndexes(estate, bare);
    let round = 0;
    const measureRate = async (label: string, work: () => Promise<void>) => {
      const startedMs = performance.now();
      await work();
      const seconds = (performance.now() - startedMs) / 1000;
      report(`${label}: ${seconds.toFixed(1)} s`);
      return { perSecond: PILLARS / seconds };
    };
    const { ours, floor } = await interleaveTrials(repeats, {
      ours: () => measureRate('import', () => importPillars(bench.api, ids, `round_${++round}_`)),
      async floor() {
        const documentsByCollection = await readImportedDocuments(estate, `round_${round}_`);
        return await measureRate('bulkWrite', async () => {
          for (const [name, documents] of documentsByCollection)
            await bare.collection(name).bulkWrite(documents.map((document) => ({ insertOne: { document } })));
        });
      },
    });
    return [
      withRatioGoal(
        {
          what: `import of ${PILLARS.toLocaleString('en')} pillars, mongo`,
          unit: 'records/s',
          better: 'higher',
          ours: ours.perSecond,
          floor: floor.perSecond,
          floorIs: 'a bare `bulkWrite` of the same documents and their versions, with the same indexes',
        },
        { atLeast: 0.3 },
      ),
    ];
  },
};

function importPillars(api: ApiClient, minions: readonly string[], prefix: string): Promise<void> {
  const records = minions.flatMap((minion_id) =>
    Array.from({ length: PER_MINION }, (_, i) => ({
      kind: 'pillar',
      tgt_type: 'minion',
      master: 'm0',
      minion_id,
      name: `${prefix}${i}`,
      ...(i % SECRET_EVERY === 0
        ? { value: `secret ${i} of ${minion_id}`, is_secret: true }
        : { value: { n: i, text: 'x'.repeat(150) } }),
    })),
  );
  return importRecords(api, records);
}

async function copyIndexes(from: Db, to: Db): Promise<void> {
  for (const name of COLLECTIONS) {
    const indexes = await from.collection(name).indexes();
    await to.collection(name).createIndexes(indexes.filter(({ key }) => !('_id' in key)));
  }
}

/**
 * Reads the documents of the pillars whose names start with `prefix`, grouped by MongoDB collection.
 * @throws if any are missing
 */
async function readImportedDocuments(estate: Db, prefix: string): Promise<Map<string, Document[]>> {
  const documentsByCollection = new Map<string, Document[]>();
  for (const name of COLLECTIONS) {
    const cursor = estate.collection(name).find({ name: { $regex: `^${prefix}` } }, { promoteLongs: false });
    const documents = await cursor.toArray();
    if (documents.length !== PILLARS)
      throw new Error(`found ${documents.length} documents in ${name} after the import`);
    documentsByCollection.set(name, documents);
  }
  return documentsByCollection;
}
