import { randomUUID } from 'node:crypto';
import {
  collectionTarget,
  LIMITS,
  minionEnv,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
} from '@colonnade/contracts';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { MongoClient } from 'mongodb';
import { toDocument } from '../../../packages/estate-store/src/mongo/rows.ts';
import { COLLECTION_NAME_BY_TABLE } from '../../../packages/estate-store/src/mongo/table-names.ts';
import { addSchema, type BenchStack, importRecords } from './bench-stack.ts';
import { openBenchStore } from './fill-store.ts';

export const MASTER = 'salt';
const MINIONS_PER_ROLE = 12.5;
const MINIONS_PER_SITE = 50;
/** Keeps each import within what one MongoDB transaction can hold. */
const IMPORT_BATCH_SIZE = 10_000;
const WRITE_BATCH_SIZE = 1000;
const PASSWORD_TIMEOUT_MS = 900_000;

export type EstateShape = ReturnType<typeof computeEstateShape>;

/** An estate grows by adding roles and sites, so `base`, a role and a minion's pillar are the same at every size. */
export function computeEstateShape(minions: number) {
  const roles = minions / MINIONS_PER_ROLE;
  // One site fewer mixes the members of a role over several sites.
  const sites = minions / MINIONS_PER_SITE - 1;
  /** The members of every tenth role are in production, and so in the collection `prod`. */
  const minion = (index: number) => {
    const role = `role-${index % roles}`;
    const site = `site-${index % sites}`;
    const isProd = (index % roles) % 10 === 0;
    const id = `${isProd ? 'prod' : 'host'}-${String(index).padStart(7, '0')}.example`;
    const facts = {
      hostname: id,
      os: { name: 'Debian', version: '13' },
      ips: [`10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`],
      roles: [role],
      properties: { grains: { site, num_cpus: 4, rack: `r${index % 40}` } },
    };
    return { id, facts, collections: [...(isProd ? ['prod'] : []), role, site] };
  };
  return { minions, roles, sites, minion };
}

export function buildSettings(revision: number) {
  return {
    port: 8000,
    revision,
    servers: ['a.example', 'b.example'],
    limits: { files: 4096, memory: '512M' },
  };
}

/**
 * Fills an installation with rules, a schema, secrets, secret fields, references to pillars and grains, and generated
 * passwords. Collections, secrets and outlines are imported, which also grows the audit log. The rest goes straight to
 * the store, which is faster.
 */
export async function fillGrowingEstate(bench: BenchStack, shape: EstateShape): Promise<void> {
  await bench.addMaster(MASTER);
  for (const records of [buildCollectionRecords(shape), buildSecretRecords(shape)])
    for (let offset = 0; offset < records.length; offset += IMPORT_BATCH_SIZE)
      await importRecords(bench.api, records.slice(offset, offset + IMPORT_BATCH_SIZE));
  await using store = await openBenchStore(bench.storeLocation);
  const { owner = '' } = (await store.getCollection('prod')) ?? {};
  await writeEach(store, 1, () => buildPlainPillars(rootTarget, buildNumberedNames('base', 31)));
  await writeEach(store, shape.roles, (index) =>
    buildPlainPillars(collectionTarget(`role-${index}`, owner), [
      ...buildNumberedNames(`service${index}`, 8),
      'base_1',
    ]),
  );
  await writeEach(store, shape.sites, (index) =>
    buildPlainPillars(collectionTarget(`site-${index}`, owner), ['base_2', 'dns', 'mirror']),
  );
  await addSchema(bench.api, 'collection:role-2:service2_0', 'port');
  await writeEach(store, shape.minions, (index) => buildMinionChanges(shape.minion(index)));
  if (bench.storePids.length > 0) await insertInventories(bench.storeLocation, shape);
  else await writeEach(store, shape.minions, (index) => [buildInventoryChange(shape.minion(index))]);
  // A new reference also makes pillar-api look for missing passwords. `force` skips a pass over all minions.
  const outline = { site: { '!ref': 'colonnade:grains:site' } };
  await bench.api.call('POST', '/pillars?force=true', { tgt_type: 'root', name: 'location', outline });
  const last = range(shape.minions).findLast((index) => hasPassword(index % shape.roles)) ?? 0;
  const pillarenv = [minionEnv(shape.minion(last).id, MASTER)];
  const isDone = async () => (await store.pickPillars({ pillarenv, isSecret: true })).length > 0;
  await waitFor('the last password', isDone, { limitMs: PASSWORD_TIMEOUT_MS, everyMs: 500 });
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

function hasPassword(role: number): boolean {
  return role % 20 === 1;
}

function buildCollectionRecords({ roles, sites }: EstateShape): object[] {
  const collection = (id: string, rule: object) => ({ kind: 'collection', id, name: id, rule });
  const createCollectionBuilder = (kind: string, field: string) => (index: number) =>
    collection(`${kind}-${index}`, { field, op: 'eq', value: `${kind}-${index}` });
  return [
    collection('prod', { field: 'minion_id', op: 'glob', pattern: 'prod-*' }),
    ...range(roles).map(createCollectionBuilder('role', 'roles')),
    ...range(sites).map(createCollectionBuilder('site', 'properties.grains.site')),
  ];
}

function buildSecretRecords({ roles, sites }: EstateShape): object[] {
  const toCollectionPillar = (id: string) => ({ kind: 'pillar', tgt_type: 'collection', collection_id: id });
  const secret = (name: string) => ({ name, value: `the value of ${name}`, is_secret: true });
  const buildOutline = (index: number) => ({
    port: { '!ref': `service${index}_0:port` },
    token: { '!secret': `the token of role ${index}` },
    balancer: { '!text': `\${colonnade:grains:site}-lb` },
    ...(hasPassword(index) && { password: { '!generate': { type: 'password', per: 'minion' } } }),
  });
  return [
    ...buildNumberedNames('vault', 8).map((name) => ({ kind: 'pillar', tgt_type: 'root', ...secret(name) })),
    ...range(roles).map((index) => ({ ...toCollectionPillar(`role-${index}`), ...secret(`vault${index}`) })),
    ...range(roles).map((index) => ({
      ...toCollectionPillar(`role-${index}`),
      name: `app${index}`,
      outline: buildOutline(index),
    })),
    ...range(sites).map((index) => ({ ...toCollectionPillar(`site-${index}`), ...secret('site_vault') })),
  ];
}

function buildNumberedNames(prefix: string, count: number): string[] {
  return range(count).map((index) => `${prefix}_${index}`);
}

function buildPlainPillars(target: ResolvedTarget, names: readonly string[]): ImportChange[] {
  const value = fromPlain(buildSettings(0));
  return names.map((name) => ({
    kind: 'pillar.create',
    record: { pid: randomUUID(), ...target, name, value, isSecret: false },
  }));
}

function buildMinionChanges({ id, collections: byRule }: ReturnType<EstateShape['minion']>): ImportChange[] {
  const record = { master: MASTER, id, collections: [], registeredBy: 'bench' };
  return [
    { kind: 'minion.put', expect: 'absent', record, byRule },
    ...buildPlainPillars(minionTarget(id, MASTER), ['network']),
  ];
}

function buildInventoryChange({ id, facts }: ReturnType<EstateShape['minion']>): ImportChange {
  return { kind: 'inventory.put', expect: 'absent', record: { master: MASTER, id, facts: fromPlain(facts) } };
}

/** Bypasses the store on MongoDB, where it would send four requests for each inventory. */
async function insertInventories(mongoUrl: string, shape: EstateShape): Promise<void> {
  await using client = new MongoClient(mongoUrl);
  const metadata = { receivedBy: 'bench', receivedAtMs: Date.now(), accepted: true, tick: 1 };
  const documents = range(shape.minions)
    .map(shape.minion)
    .map(({ id, facts }) =>
      toDocument('inventories', { master: MASTER, id, facts: JSON.stringify(facts), ...metadata }),
    );
  await client
    .db()
    .collection(COLLECTION_NAME_BY_TABLE.inventories)
    .insertMany(documents, { writeConcern: { w: 'majority' } });
}

/** Writes the changes for each number below `count`, the way that an import does. */
async function writeEach(store: EstateStore, count: number, buildChanges: (index: number) => ImportChange[]) {
  for (let offset = 0; offset < count; offset += WRITE_BATCH_SIZE) {
    const id = randomUUID();
    const changes = range(Math.min(WRITE_BATCH_SIZE, count - offset)).flatMap((index) =>
      buildChanges(offset + index),
    );
    // MongoDB writes minions in bulk if nothing else is staged with them.
    for (const group of Map.groupBy(changes, ({ kind }) => kind).values())
      for (let from = 0; from < group.length; from += LIMITS.importStageRows)
        await store.stageImport(id, group.slice(from, from + LIMITS.importStageRows));
    await store.applyImport(id, { by: 'bench', atMs: Date.now(), events: [], changes: changes.length });
  }
}
