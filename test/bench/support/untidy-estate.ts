import { randomUUID } from 'node:crypto';
import {
  collectionTarget,
  LIMITS,
  LOOKUP_PILLAR_PREFIX,
  minionEnv,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
} from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { MongoClient } from 'mongodb';
import { toDocument } from '../../../packages/estate-store/src/mongo/rows.ts';
import { COLLECTION_NAME_BY_TABLE } from '../../../packages/estate-store/src/mongo/table-names.ts';
import { repeatConcurrently } from '../measure.ts';
import { addSchema, type BenchStack, importRecords, requestPillar } from './bench-stack.ts';
import { openBenchStore } from './fill-store.ts';
import { requestSecrets } from './lookup-estate.ts';

const MASTERS = ['east', 'west'] as const;
const TEAMS = range(20).map((index) => `t${String(index).padStart(2, '0')}`);
const STAGES = ['prod', 'stage'];
const MINIONS_PER_APP = 10;
const MINIONS_PER_SITE = 100;
const MINIONS_PER_SERVICE = 100;
const LOOKUPS_PER_SERVICE = 25;
const WRITE_BATCH_SIZE = 1000;
const PASSWORD_TIMEOUT_MS = 300_000;

/** The contents of `SIGN_IN_FILE`. Each team owns one tree of collections, and the minions that are named after it. */
export const UNTIDY_SIGN_IN = {
  url: 'https://pillars.example',
  teams: Object.fromEntries(
    TEAMS.map((team) => [
      team,
      { collections: [team], minions: MASTERS.map((master) => `${master}/${team}-*`) },
    ]),
  ),
};

function buildSettings() {
  return {
    port: 8000,
    revision: 0,
    servers: ['a.example', 'b.example'],
    limits: { files: 4096, memory: '512M' },
  };
}

/**
 * Fills an installation the way that years of use would. It must have an exchange, and the teams of `UNTIDY_SIGN_IN`.
 *
 * An estate grows by adding apps, sites, lookup secrets and services, so an app such as `t07.app1` has the same ten
 * minions and the same pillars at every size. Collections, secrets and outlines are imported, which also grows the
 * audit log. The rest goes straight to the store, which is faster.
 * @param minions a multiple of 1,000
 * @returns the token of the protection's approver
 */
export async function fillUntidyEstate(bench: BenchStack, minions: number) {
  const { api } = bench;
  const shape = computeShape(minions);
  const bridges = new Map<string, BridgeClient>();
  for (const master of MASTERS) bridges.set(master, bench.connectSealed(await bench.addMaster(master)));
  await importRecords(api, buildCollectionRecords(shape));
  await using store = await openBenchStore(bench.storeLocation);
  const { owner = '' } = (await store.getCollection('monitoring')) ?? {};
  const buildIn = (id: string, names: string[]) => buildPlainPillars(collectionTarget(id, owner), names);
  await writeEach(store, [rootTarget], (target) => buildPlainPillars(target, buildNumberedNames('base', 20)));
  await writeEach(store, ['monitoring', 'backup'], (id) => buildIn(id, [id]));
  await writeEach(store, TEAMS, (team) => buildIn(team, ['contact', 'base_1']));
  await writeEach(store, shape.sites, (site) => buildIn(site, ['dns', 'mirror']));
  await writeEach(store, shape.apps, ({ id }) => [
    ...buildIn(id, ['service', 'nginx']),
    ...buildIn(`${id}.prod`, ['nginx']),
  ]);
  await importRecords(api, buildSecretRecords(shape));
  await addSchema(api, 'collection:t07.app0:service', 'port');
  await writeEach(store, shape.minions, buildMinionChanges);
  if (bench.storePids.length > 0) await insertInventories(bench.storeLocation, shape.minions);
  else await writeEach(store, shape.minions, (minion) => [buildInventoryChange(minion)]);
  // A new reference also makes pillar-api look for missing passwords. `force` skips a pass over all minions.
  const outline = { site: { '!ref': 'colonnade:grains:site' } };
  await api.call('POST', '/pillars?force=true', { tgt_type: 'root', name: 'location', outline });
  const pillarenv = shape.minions
    .filter(({ app }) => app.hasPasswords)
    .map(({ id, master }) => minionEnv(id, master));
  await waitFor(
    'the passwords',
    async () => {
      while (pillarenv.length > 0) {
        if ((await store.pickPillars({ pillarenv: pillarenv.slice(-1), isSecret: true })).length === 0)
          return false;
        pillarenv.pop();
      }
      return true;
    },
    { limitMs: PASSWORD_TIMEOUT_MS, everyMs: 200 },
  );
  await compileEach(bridges, shape.minions);
  for (const service of buildServices(shape)) await api.call('POST', '/services', service);
  await api.call('POST', '/repositories', { id: 'main', owns: [{ kind: 'all' }] });
  const { value: lead } = await api.call('POST', '/tokens', { sub: 'lead', roles: ['viewer'] });
  const protection = { collection: 't01.app4', approvers: ['lead'] };
  await api.call('PUT', '/protections/prod', protection, { 'if-none-match': '*' });
  return { approverToken: (lead as { token: string }).token };
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

type Shape = ReturnType<typeof computeShape>;
type Minion = Shape['minions'][number];

function computeShape(minionCount: number) {
  const sites = range(minionCount / MINIONS_PER_SITE).map((index) => `site-${index}`);
  const apps = range(minionCount / MINIONS_PER_APP / TEAMS.length).flatMap((number) =>
    TEAMS.map((team, teamIndex) => ({
      id: `${team}.app${number}`,
      team,
      master: number % 5 < 3 ? 'east' : 'west',
      hasPasswords: number % 5 === 1 && teamIndex % 2 === 1,
    })),
  );
  const minions = apps.flatMap((app, appIndex) =>
    range(MINIONS_PER_APP).map((number) => {
      const index = appIndex * MINIONS_PER_APP + number;
      const id = `${app.id.replace('.', '-')}-${number}.example`;
      // Each site cuts across the teams and their apps.
      const site = `site-${Math.floor(index / 1000) * 10 + number}`;
      const os = number === 9 ? 'Ubuntu' : 'Debian';
      const hasBackup = number === 0;
      const facts = {
        hostname: id,
        os: { name: os, version: '13' },
        ips: [`10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`],
        roles: hasBackup ? ['app', 'backup'] : ['app'],
        properties: { grains: { site, num_cpus: 4, rack: `r${index % 40}` } },
      };
      const byRule = [`${app.master}.secrets`, site, os.toLowerCase(), ...(hasBackup ? ['backup'] : [])];
      return {
        id,
        master: app.master,
        app,
        stage: `${app.id}.${number < 7 ? 'prod' : 'stage'}`,
        facts,
        byRule,
      };
    }),
  );
  const services = range(minionCount / MINIONS_PER_SERVICE).map((index) => `svc${index}`);
  return { sites, apps, minions, services };
}

function buildCollectionRecords({ sites, apps }: Shape): object[] {
  const collection = (id: string, fields: object = {}) => ({ kind: 'collection', id, name: id, ...fields });
  const byRule = (id: string, field: string, value = id) =>
    collection(id, { rule: { field, op: 'eq', value } });
  return [
    collection('monitoring'),
    ...MASTERS.map((master) => byRule(`${master}.secrets`, 'master', master)),
    byRule('debian', 'os.name', 'Debian'),
    byRule('ubuntu', 'os.name', 'Ubuntu'),
    byRule('backup', 'roles'),
    ...sites.map((site) => byRule(site, 'properties.grains.site')),
    ...TEAMS.map((team) => collection(team)),
    ...apps.flatMap(({ id, team }) => [
      collection(id, { parent_id: team }),
      ...STAGES.map((stage) => collection(`${id}.${stage}`, { parent_id: id })),
    ]),
  ];
}

function buildSecretRecords({ sites, apps, services }: Shape): object[] {
  const inCollection = (id: string) => ({ kind: 'pillar', tgt_type: 'collection', collection_id: id });
  const secret = (name: string) => ({ name, value: `the value of ${name}`, is_secret: true });
  const buildOutline = ({ id, hasPasswords }: Shape['apps'][number]) => ({
    port: { '!ref': 'service:port' },
    token: { '!secret': `the token of ${id}` },
    balancer: { '!text': `\${colonnade:grains:site}-lb` },
    ...(hasPasswords && { password: { '!generate': { type: 'password', per: 'minion' } } }),
  });
  const lookups = services.flatMap((service) =>
    range(LOOKUPS_PER_SERVICE).map((key) => `${service}/key${key}`),
  );
  return [
    ...buildNumberedNames('vault', 4).map((name) => ({ kind: 'pillar', tgt_type: 'root', ...secret(name) })),
    ...TEAMS.map((team) => ({
      ...inCollection(team),
      name: 'cache',
      outline: { password: { '!generate': { type: 'password' } } },
    })),
    ...apps.map(({ id }) => ({ ...inCollection(id), ...secret('db_password') })),
    ...apps.map((app) => ({ ...inCollection(app.id), name: 'app', outline: buildOutline(app) })),
    ...sites.map((site) => ({ ...inCollection(site), ...secret('site_vault') })),
    ...MASTERS.flatMap((master) =>
      lookups.map((name) => ({
        ...inCollection(`${master}.secrets`),
        name: LOOKUP_PILLAR_PREFIX + name,
        outline: { '!secret': `the secret ${name}` },
        hidden: true,
      })),
    ),
  ];
}

/**
 * Until a minion has compiled, it counts as a user of every lookup secret. Only the minions of `t07.app1` use
 * `svc0/key0`.
 */
async function compileEach(bridges: ReadonlyMap<string, BridgeClient>, minions: readonly Minion[]) {
  await repeatConcurrently({ count: minions.length, concurrency: 32 }, async (index) => {
    const { id, master, app } = minions[index] as Minion;
    const bridge = bridges.get(master) as BridgeClient;
    const reply = await requestSecrets(
      bridge,
      id,
      [app.id === 't07.app1' ? 'svc0/key0' : 'svc1/key0'],
      10_000,
    );
    if (!reply.ok) throw new Error(`${id}: ${reply.error.message}`);
    await requestPillar(bridge, id);
  });
}

/** Half of the services follow the estate, and the others follow their neighbor. None collects its events. */
function buildServices({ services }: Shape) {
  return services.map((id, index) => ({
    id,
    types: [{ type: 'order.placed' }],
    subscription: { events: index % 2 === 0 ? ['pillar.*', 'minion.*'] : [`${services[index - 1]}:*`] },
  }));
}

function buildNumberedNames(prefix: string, count: number): string[] {
  return range(count).map((index) => `${prefix}_${index}`);
}

function buildPlainPillars(target: ResolvedTarget, names: readonly string[]): ImportChange[] {
  const value = fromPlain(buildSettings());
  return names.map((name) => ({
    kind: 'pillar.create',
    record: { pid: randomUUID(), ...target, name, value, isSecret: false },
  }));
}

function buildMinionChanges({ id, master, stage, byRule }: Minion): ImportChange[] {
  const record = { master, id, collections: [stage], registeredBy: 'bench' };
  return [
    { kind: 'minion.put', expect: 'absent', record, byRule: byRule.toSorted() },
    ...buildPlainPillars(minionTarget(id, master), ['network']),
  ];
}

function buildInventoryChange({ id, master, facts }: Minion): ImportChange {
  return { kind: 'inventory.put', expect: 'absent', record: { master, id, facts: fromPlain(facts) } };
}

/** Bypasses the store on MongoDB, where it would send four requests for each inventory. */
async function insertInventories(mongoUrl: string, minions: readonly Minion[]): Promise<void> {
  await using client = new MongoClient(mongoUrl);
  const metadata = { receivedBy: 'bench', receivedAtMs: Date.now(), accepted: true, tick: 1 };
  const documents = minions.map(({ id, master, facts }) =>
    toDocument('inventories', { master, id, facts: JSON.stringify(facts), ...metadata }),
  );
  await client
    .db()
    .collection(COLLECTION_NAME_BY_TABLE.inventories)
    .insertMany(documents, { writeConcern: { w: 'majority' } });
}

/** Writes the changes for each item, the way that an import does. */
async function writeEach<Item>(
  store: EstateStore,
  items: readonly Item[],
  buildChanges: (item: Item) => ImportChange[],
) {
  for (let offset = 0; offset < items.length; offset += WRITE_BATCH_SIZE) {
    const id = randomUUID();
    const changes = items.slice(offset, offset + WRITE_BATCH_SIZE).flatMap(buildChanges);
    // MongoDB writes minions in bulk if nothing else is staged with them.
    for (const group of Map.groupBy(changes, ({ kind }) => kind).values())
      for (let from = 0; from < group.length; from += LIMITS.importStageRows)
        await store.stageImport(id, group.slice(from, from + LIMITS.importStageRows));
    await store.applyImport(id, { by: 'bench', atMs: Date.now(), events: [], changes: changes.length });
  }
}
