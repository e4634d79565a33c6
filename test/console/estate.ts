import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { BOOTSTRAP_SUB, collectionTarget, minionTarget, rootTarget } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { type EstateStore, type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';

export const MASTER = 'salt-east';
export const SHOP_SCREEN = `minions/${MASTER}/shop-1.example`;
export const BIG_MINION_SCREEN = `minions/${MASTER}/big.example`;
export const DESK_SCREEN = `minions/${MASTER}/desk-1.example`;
export const VAULT_SCREEN = 'minions/salt-west/vault-1.example';
export const GATE_HOOK = 'policy-generation-node-ready/10-check';
export const SECRET = 'sample-db-password';

const HOUR_MS = 3_600_000;
const BATCH = 500;
const PARENTS = {
  canary: undefined,
  europe: undefined,
  shops: 'europe',
  offices: 'europe',
  databases: undefined,
  fleet: undefined,
};
const TECHNIQUE = { instances: 'one', path: 'banner', files: { 'init.sls': '0'.repeat(64) } };
const NGINX = { workers: 16, timeout_s: 30, upstreams: ['10.4.0.11:8443', '10.4.0.12:8443'] };

/** Each row has the age in hours, the user, the scope and the values written. */
const HISTORY: [number, string, string, Record<string, unknown>][] = [
  [
    4000,
    'platform',
    'base',
    {
      payment_host: 'pay.example',
      release: '2026.9.1',
      nginx: { workers: 2 },
      backup_window: '01:00-03:00',
      cart_ttl_s: 900,
      currency: 'USD',
      dns_search: ['example'],
      feature_flags: {},
      firewall: { ssh: ['10.0.0.0/8'] },
      locale: 'en_US.UTF-8',
      log_level: 'warning',
      log_target: 'logs.example:6514',
      motd: 'Managed by Salt',
      ntp_servers: ['ntp.example'],
      timezone: 'UTC',
    },
  ],
  [
    2100,
    'network',
    'europe',
    {
      payment_host: 'pay-eu.example',
      backup_window: '00:00-02:00',
      cdn_origin: 'cdn-eu.example',
      currency: 'EUR',
      db_host: 'db.eu.example',
      dns_search: ['eu.example', 'example'],
      locale: 'de_DE.UTF-8',
      timezone: 'Europe/Berlin',
    },
  ],
  [
    1500,
    'platform',
    'canary',
    { feature_flags: { new_cart: true }, kernel_reboot: 'nightly', log_level: 'debug' },
  ],
  [
    900,
    'shop-team',
    'shops',
    {
      payment_host: 'pay-eu-1.example',
      release: '2026.11.2',
      nginx: NGINX,
      db_password: SECRET,
      cart_ttl_s: 1800,
      db_host: 'db-7.eu.example',
    },
  ],
  [300, 'shop-team', 'shops', { payment_host: 'pay-eu-2.example', feature_flags: { new_cart: false } }],
  [
    200,
    'platform',
    'offices',
    {
      'technique/banner/1.0': TECHNIQUE,
      'directive/welcome': { name: 'Welcome text', technique: 'banner/1.0', priority: 2 },
      'directive/legal': { name: 'Legal notice', technique: 'banner/1.0' },
      'rule/login': { name: '05. Login', directives: ['welcome', 'legal'] },
      'rule/of_thumb': 'measure twice',
      'rule/print': { name: '50. Printing', directives: ['cups'] },
    },
  ],
  [70, 'on-call', 'shop-1.example', { firewall: { ssh: ['10.0.0.0/8', '192.0.2.7/32'] } }],
  [8.3, 'on-call', 'shop-1.example', { log_level: 'info' }],
  [5.1, 'shop-team', 'shops', { nginx: { ...NGINX, timeout_s: 5 } }],
  [1.6, 'deploy-bot', 'shops', { release: '2026.11.3' }],
  [0.44, 'deploy-bot', 'shops', { payment_host: 'pay.staging.example' }],
];

/**
 * Creates an estate of 24 shops whose history includes a recent bad change to `payment_host`.
 * @returns pids by `scope/name`
 */
export async function fillShopEstate(world: TestStack): Promise<Map<string, string>> {
  await world.addMaster(MASTER);
  await world.api.call('POST', '/services', { id: 'cmdb', types: [{ type: 'synced' }] });
  await waitFor(
    'the subscription',
    () => world.api.call('PUT', '/services/cmdb/subscription', { events: ['minion.*'] }, { 'if-match': '*' }),
    { limitMs: 60_000 },
  );
  for (const [id, parent] of Object.entries(PARENTS))
    await createEstateWriter(world.api).collection(id, parent);
  // The API cannot backdate changes, so write to the store directly.
  await using store = await openSqliteStore({ path: world.stack.storePath });
  await writeAll(store, 24, (index) =>
    buildMinionMutation(`shop-${index + 1}.example`, index < 3 ? ['canary', 'shops'] : ['shops']),
  );
  await writeAll(store, 1, () => buildMinionMutation('desk-1.example', ['offices']));
  const sealed = await sealSecret(world, store);
  const pids = new Map<string, string>();
  for (const [hours, by, scope, values] of HISTORY) {
    const mutations = await Array.fromAsync(
      Object.entries(values),
      async ([name, plain]): Promise<Mutation> => {
        const pid = pids.get(`${scope}/${name}`) ?? randomUUID();
        pids.set(`${scope}/${name}`, pid);
        const isSecret = plain === SECRET;
        const value = isSecret ? sealed : fromPlain(plain);
        const before = await store.getPillar(pid);
        if (before !== undefined)
          return { kind: 'pillar.update', pid, expectTick: before.tick, value, isSecret };
        return { kind: 'pillar.create', record: { pid, ...toTarget(scope), name, value, isSecret } };
      },
    );
    await store.write({ mutations, events: [], by, atMs: Math.round(Date.now() - hours * HOUR_MS) });
  }
  return pids;
}

/** Adds 50,000 minions to the collection `fleet`, and a minion with six scopes and 3,000 keys. Every third key overrides another. */
export async function fillFleet({ stack }: TestStack): Promise<void> {
  await using store = await openSqliteStore({ path: stack.storePath });
  const buildPillarMutation = (scope: string, index: number): Mutation => {
    const name = `value_${String(index).padStart(4, '0')}`;
    const value = fromPlain({ port: index, host: 'a.example' });
    return {
      kind: 'pillar.create',
      record: { pid: randomUUID(), ...toTarget(scope), name, value, isSecret: false },
    };
  };
  await writeAll(store, 50_000, (index) => buildMinionMutation(`node-${index}.example`, ['fleet']));
  await writeAll(store, 1, () => buildMinionMutation('big.example', ['canary', 'databases', 'shops']));
  await writeAll(store, 3000, (index) => buildPillarMutation('big.example', index));
  await writeAll(store, 1000, (index) => buildPillarMutation('databases', 3 * index));
}

/** Adds a minion whose master serves generations, and a value of `motd` that `GATE_HOOK` refuses. */
export async function holdBackValue(world: TestStack): Promise<void> {
  const write = createEstateWriter(world.api);
  const minion = { master: 'salt-west', minion_id: 'vault-1.example' };
  const waitForGeneration = (pattern: RegExp) =>
    waitFor(
      `a generation like ${pattern}`,
      async () => {
        const { value } = await world.api.call('GET', `/explain?${new URLSearchParams(minion)}`);
        return pattern.test(stringifyOrdered((value as ValueObject).generation ?? null));
      },
      { limitMs: 90_000, everyMs: 300 },
    );
  // The hook refuses everything, and must not hold the other minions back.
  const { envs, on_unknown_minion } = (await world.api.call('GET', `/masters/${MASTER}`))
    .value as ValueObject;
  const settings = fromPlain({ envs, on_unknown_minion, serve: 'live' });
  await world.api.call('PUT', `/masters/${MASTER}`, settings, { 'if-match': '*' });
  await world.api.call('POST', '/masters', { id: minion.master, serve: 'generation' });
  await write.minion(minion.master, minion.minion_id, []);
  await waitForGeneration(/"waiting":\[\]/u);
  await writeHook(world, 'echo "change freeze until Monday" >&2; exit 1', GATE_HOOK);
  await write.pillar({ tgt_type: 'minion', ...minion }, 'motd', 'Closed for repairs');
  await waitForGeneration(/"reason"/u);
}

export async function addUser({ api, stack }: TestStack, request: object) {
  const { token, id } = (await api.call('POST', '/tokens', fromPlain(request))).value as Record<
    'token' | 'id',
    string
  >;
  return { id, token, api: createApiClient(stack.api.url, token) };
}

/** Writes a hook with this shell code. `file` is `EVENT/NAME`. */
export function writeHook(
  { stack }: TestStack,
  code: string,
  file = 'node-post-acceptance/20-notify-balancer',
): Promise<void> {
  return writeFile(path.join(stack.hooksDir, file), `#!/bin/sh\n${code}\n`, {
    mode: 0o755,
  });
}

async function sealSecret({ api }: TestStack, store: EstateStore): Promise<Value> {
  const { pid } = await createEstateWriter(api).pillar(
    { tgt_type: 'collection', collection_id: 'shops' },
    'db_password',
    SECRET,
    true,
  );
  const pillar = await store.getPillar(pid);
  await api.call('POST', `/pillars/${pid}/purge`, undefined, { 'if-match': '*' });
  return pillar?.value ?? null;
}

function toTarget(scope: string) {
  if (scope === 'base') return rootTarget;
  return scope in PARENTS ? collectionTarget(scope, BOOTSTRAP_SUB) : minionTarget(scope, MASTER);
}

function buildMinionMutation(id: string, collections: string[]): Mutation {
  return {
    kind: 'minion.put',
    expect: 'absent',
    record: { master: MASTER, id, collections, registeredBy: 'platform' },
  };
}

async function writeAll(
  store: EstateStore,
  count: number,
  buildMutation: (index: number) => Mutation,
): Promise<void> {
  for (let from = 0; from < count; from += BATCH) {
    const mutations = Array.from({ length: Math.min(BATCH, count - from) }, (_, i) =>
      buildMutation(from + i),
    );
    await store.write({ mutations, events: [], by: 'platform', atMs: Date.now() - 5000 * HOUR_MS });
  }
}
