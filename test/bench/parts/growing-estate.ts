import { randomUUID } from 'node:crypto';
import { LIMITS, minionEnv, minionTarget } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { waitFor } from '../../support/wait-for.ts';
import { type BenchStack, importRecords } from './bench-stack.ts';
import { openFilled } from './fill.ts';

export const MASTER = 'salt';
const MINIONS_PER_ROLE = 12.5;
const MINIONS_PER_SITE = 50;
/** Keeps each import within what one MongoDB transaction can hold. */
const IMPORTED_AT_ONCE = 10_000;
const GENERATING_MS = 900_000;

export type Shape = ReturnType<typeof shapeOf>;

/** An estate grows by adding roles and sites, so `base`, a role and a minion's pillar are the same at every size. */
export function shapeOf(minions: number) {
  const roles = minions / MINIONS_PER_ROLE;
  // One site fewer mixes the members of a role over several sites.
  const sites = minions / MINIONS_PER_SITE - 1;
  /** The members of every tenth role are in production, and so in the collection `prod`. */
  const minion = (n: number) => {
    const [role, site, isProd] = [`role-${n % roles}`, `site-${n % sites}`, (n % roles) % 10 === 0];
    const id = `${isProd ? 'prod' : 'host'}-${String(n).padStart(7, '0')}.example`;
    const facts = {
      hostname: id,
      os: { name: 'Debian', version: '13' },
      ips: [`10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`],
      roles: [role],
      properties: { grains: { site, num_cpus: 4, rack: `r${n % 40}` } },
    };
    return { id, facts, collections: [...(isProd ? ['prod'] : []), role, site] };
  };
  return { minions, roles, sites, minion };
}

export function settingsOf(revision: number) {
  return {
    port: 8000,
    revision,
    servers: ['a.example', 'b.example'],
    limits: { files: 4096, memory: '512M' },
  };
}

/**
 * Fills an installation with rules, secrets, references to pillars and grains, and generated passwords. The shared
 * pillars are imported, which also grows the audit log. The minions are written straight to the store, which is faster.
 */
export async function fillGrowingEstate(bench: BenchStack, shape: Shape): Promise<void> {
  await bench.addMaster(MASTER);
  const pillars = sharedPillars(shape);
  const updates = pillars.flatMap((one) =>
    'revision' in Object(one.value) ? { ...one, value: settingsOf(1) } : [],
  );
  for (const records of [collectionsOf(shape), pillars, updates])
    for (let at = 0; at < records.length; at += IMPORTED_AT_ONCE)
      await importRecords(bench.api, records.slice(at, at + IMPORTED_AT_ONCE));
  await using store = await openFilled(bench.place);
  await addMinions(store, shape);
  // A new reference also makes pillar-api look for missing passwords.
  const outline = { site: { '!ref': 'colonnade:grains:site' } };
  await bench.api.call('POST', '/pillars', { tgt_type: 'root', name: 'location', outline });
  const last = range(shape.minions).findLast((n) => hasPassword(n % shape.roles)) ?? 0;
  const pillarenv = [minionEnv(shape.minion(last).id, MASTER)];
  const isDone = async () => (await store.pickPillars({ pillarenv, isSecret: true })).length > 0;
  await waitFor('the last password', isDone, { limitMs: GENERATING_MS, everyMs: 500 });
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}

function hasPassword(role: number): boolean {
  return role % 4 === 1;
}

function collectionsOf({ roles, sites }: Shape): object[] {
  const collection = (id: string, rule: object) => ({ kind: 'collection', id, name: id, rule });
  const named = (kind: string, field: string) => (n: number) =>
    collection(`${kind}-${n}`, { field, op: 'eq', value: `${kind}-${n}` });
  return [
    collection('prod', { field: 'minion_id', op: 'glob', pattern: 'prod-*' }),
    ...range(roles).map(named('role', 'roles')),
    ...range(sites).map(named('site', 'properties.grains.site')),
  ];
}

function sharedPillars({ roles, sites }: Shape): Record<string, unknown>[] {
  const scope = (target: object, plain: readonly string[], secret: readonly string[], outlines = {}) =>
    [
      ...plain.map((name) => ({ name, value: settingsOf(0) })),
      ...secret.map((name) => ({ name, value: `the value of ${name}`, is_secret: true })),
      ...Object.entries(outlines).map(([name, outline]) => ({ name, outline })),
    ].map((pillar) => ({ kind: 'pillar', ...target, ...pillar }));
  const numbered = (prefix: string, count: number) => range(count).map((n) => `${prefix}_${n}`);
  const within = (id: string) => ({ tgt_type: 'collection', collection_id: id });
  const ofRole = (n: number) =>
    scope(within(`role-${n}`), [...numbered(`service${n}`, 8), 'base_1'], numbered(`vault${n}`, 2), {
      [`app${n}`]: {
        port: { '!ref': `service${n}_0:port` },
        balancer: { '!text': `\${colonnade:grains:site}-lb` },
        ...(hasPassword(n) && { password: { '!generate': { type: 'password', per: 'minion' } } }),
      },
    });
  return [
    ...scope({ tgt_type: 'root' }, numbered('base', 31), numbered('vault', 8)),
    ...range(roles).flatMap(ofRole),
    ...range(sites).flatMap((n) => scope(within(`site-${n}`), ['base_2', 'dns', 'mirror'], ['site_vault'])),
  ];
}

async function addMinions(store: EstateStore, shape: Shape): Promise<void> {
  const mutationsOf = (n: number): Mutation[] => {
    const { id, facts, collections: byRule } = shape.minion(n);
    const record = { master: MASTER, id, collections: [], registeredBy: 'bench' };
    const own = { pid: randomUUID(), ...minionTarget(id, MASTER), name: 'network', isSecret: false };
    return [
      { kind: 'minion.put', expect: 'absent', record, byRule },
      { kind: 'inventory.put', expect: 'absent', record: { master: MASTER, id, facts: fromPlain(facts) } },
      { kind: 'pillar.create', record: { ...own, value: fromPlain(settingsOf(0)) } },
    ];
  };
  for (let at = 0; at < shape.minions; at += LIMITS.importStageRows) {
    const id = randomUUID();
    const numbers = range(Math.min(LIMITS.importStageRows, shape.minions - at));
    const all = numbers.flatMap((n) => mutationsOf(at + n));
    // A stage of only minions is written in bulk.
    for (const some of Map.groupBy(all, ({ kind }) => kind).values())
      await store.stageImport(id, some as Parameters<EstateStore['stageImport']>[1]);
    await store.applyImport(id, { by: 'bench', atMs: Date.now(), events: [], changes: all.length });
  }
}
