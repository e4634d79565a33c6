import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Bus, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  type Explanation,
  estateGetIncarnation,
  estateRegisterMinion,
  mergerCompile,
  mergerExplain,
  type PillarOrigin,
  type ResolvedTarget,
  SECRET_MASK,
} from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
import { eventually } from '@colonnade/test-support/eventually';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import {
  collectionTarget,
  type MergerTestWorld,
  minionTarget,
  rootTarget,
  startTestCall,
  startWorld,
  type TestMaster,
  toPillarOrCode,
} from './support.ts';

let world: MergerTestWorld;
let master: TestMaster;
let operator: Bus;
let merger: ServiceProcess;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1', { onUnknownMinion: 'register' });
  await world.addCollection('eu');
  await world.addCollection('web', 'eu');
  await world.addMinion('salt-1', 'web-1', ['web']);
  await world.addPillar(rootTarget, 'role', 'none');
  await world.addPillar(collectionTarget('eu', 'ann'), 'role', 'eu');
  await world.addPillar(collectionTarget('web', 'ann'), 'role', 'web');
  await world.addSecret(rootTarget, 'password', 'of root');
  await world.addPillar(minionTarget('web-1', 'salt-1'), 'n', 1);
  merger = await world.startMerger();
  operator = await world.bus.connectAs('operator');
  await waitFor('an answer', async () => typeof (await fetchPillar('web-1')) === 'object');
});
after(() => world[Symbol.asyncDispose]());

const explain = (pillarenv: string, minion_id = 'web-1', id = 'salt-1') =>
  operator.request(mergerExplain, { master: id, minion_id, pillarenv }, startTestCall());
const fetchPillar = async (minionId: string) =>
  toPillarOrCode(await master.client.requestPillar({ minionId, pillarenv: 'auto' }));

test('omit_values leaves out both secret and plain values', async () => {
  const request = { master: 'salt-1', minion_id: 'web-1', pillarenv: 'auto' };
  const { keys } = await operator.request(mergerExplain, { ...request, omit_values: true }, startTestCall());
  assert.deepEqual(
    keys.map(({ name, value, is_secret }) => [name, value, is_secret]),
    [
      ['n', null, false],
      ['password', null, true],
      ['role', null, false],
    ],
  );
});

test('each key shows the winning scope and the overridden ones, but no secrets', async () => {
  const { keys, pillarenv, clock } = await explain('auto');
  assert.equal(pillarenv, 'base,collection:web;user:ann');
  assert.ok(clock > 0);
  const summaries = keys.map(({ name, value, is_secret, winner, overrode }) => ({
    name,
    value: toPlain(value),
    is_secret,
    winner: winner.pillarenv,
    overrode: overrode.map((origin) => origin.pillarenv),
  }));
  assert.deepEqual(summaries, [
    { name: 'n', value: 1, is_secret: false, winner: 'minion_id:web-1;master:salt-1', overrode: [] },
    { name: 'password', value: SECRET_MASK, is_secret: true, winner: 'base', overrode: [] },
    {
      name: 'role',
      value: 'web',
      is_secret: false,
      winner: 'collection:web;user:ann',
      overrode: ['collection:eu;user:ann', 'base'],
    },
  ]);
});

test('explain gives no more than the minion would get', async () => {
  await assert.rejects(explain('minion_id:db-1;master:salt-1'), { code: 'forbidden' });
  await assert.rejects(explain('staging'), { code: 'forbidden' });
  await assert.rejects(explain('auto', 'new-1'), { code: 'unknown_minion' });
  await assert.rejects(explain('auto', 'web-1', 'salt-9'), { code: 'unknown_master' });
  assert.equal(await world.store.getMinion('salt-1', 'new-1'), undefined, 'explaining registers nobody');
});

const preview = (overrides: object, pillarenv = 'auto', id = 'web-1') => {
  const request = { master: 'salt-1', minion_id: id, pillarenv, ...overrides };
  return operator.request(mergerExplain, request, startTestCall());
};
const buildChange = (op: 'set' | 'delete', target: ResolvedTarget, name: string, is_secret = false) => {
  const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = target;
  return { op, tgt_type, tgt_id, pillarenv, name, is_secret };
};
/** Summarizes each key as its name, its value, and `pillarenv#change` for the winner and each overridden pillar. */
const summarizeKeys = ({ keys }: Explanation) =>
  keys.map(({ name, value, winner, overrode }) => {
    const formatOrigin = (origin: PillarOrigin) => {
      return `${origin.pillarenv.split(';')[0]}${origin.change === undefined ? '' : `#${origin.change}`}`;
    };
    return [name, toPlain(value), formatOrigin(winner), overrode.map(formatOrigin)];
  });

test('unsaved changes are merged as if they were saved, without their values', async () => {
  const web = collectionTarget('web', 'ann');
  const changes = [
    buildChange('set', collectionTarget('eu', 'ann'), 'n'),
    buildChange('set', minionTarget('web-1', 'salt-1'), 'role'),
    buildChange('set', rootTarget, 'fresh'),
    buildChange('set', web, 'password', true),
    buildChange('delete', web, 'role'),
    buildChange('set', rootTarget, 'role'),
    buildChange('set', collectionTarget('us', 'ann'), 'elsewhere'),
  ];
  const explanation = await preview({ changes });
  assert.deepEqual(summarizeKeys(explanation), [
    ['fresh', null, 'base#2', []],
    ['n', 1, 'minion_id:web-1', ['collection:eu#0']],
    ['password', SECRET_MASK, 'collection:web#3', ['base']],
    ['role', null, 'minion_id:web-1#1', ['collection:eu', 'base#5']],
  ]);
  const [fresh, , password, role] = explanation.keys;
  assert.deepEqual([fresh?.winner.pid, password?.winner.pid, password?.is_secret], [null, null, true]);
  const stored = (await explain('auto')).keys.find(({ name }) => name === 'role');
  assert.equal(role?.overrode[1]?.pid, stored?.overrode[1]?.pid, 'what is there keeps its pid');
  assert.equal(stored?.winner.change, undefined);
  assert.deepEqual(toPlain(stored?.value ?? null), 'web', 'nothing was saved, nor is it remembered');
});

test('hypothetical memberships add and remove both pillars and entitlements', async () => {
  assert.deepEqual(summarizeKeys(await preview({ collections: [] })), [
    ['n', 1, 'minion_id:web-1', []],
    ['password', SECRET_MASK, 'base', []],
    ['role', 'none', 'base', []],
  ]);
  const previewArgs = ['base,collection:web;user:ann', 'web-2'] as const;
  await world.addMinion('salt-1', 'web-2');
  await assert.rejects(preview({}, ...previewArgs), { code: 'forbidden' });
  assert.deepEqual(summarizeKeys(await preview({ collections: ['web'] }, ...previewArgs)).at(-1), [
    'role',
    'web',
    'collection:web',
    ['collection:eu', 'base'],
  ]);
  await assert.rejects(preview({ collections: ['eu'] }, ...previewArgs), { code: 'forbidden' });
  const other = buildChange('set', minionTarget('web-2', 'salt-1'), 'n');
  await assert.rejects(preview({ changes: [other] }, 'minion_id:web-2;master:salt-1'), { code: 'forbidden' });
  await assert.rejects(preview({ collections: ['nowhere'] }), { code: 'bad_request' });
  await assert.rejects(preview({ collections: [] }, 'auto', 'new-1'), { code: 'unknown_minion' });
});

test('past scopes replace the current ones, and no other scope is read', async () => {
  const buildPastPillar = (
    pid: string,
    name: string,
    { tgtType, tgtId }: ResolvedTarget,
    is_secret = false,
  ) => {
    return { pid, name, tgt_type: tgtType, tgt_id: tgtId, is_secret };
  };
  const eu = collectionTarget('eu', 'ann');
  const minionScope = minionTarget('web-1', 'salt-1');
  const scopes = [rootTarget, eu, collectionTarget('web', 'ann'), minionScope].map(
    ({ pillarenv }) => pillarenv,
  );
  assert.deepEqual((await explain('auto')).scopes, scopes);
  const past = scopes.map((pillarenv) => ({
    pillarenv,
    pillars: [] as ReturnType<typeof buildPastPillar>[],
  }));
  past[0]?.pillars.push(
    buildPastPillar('p1', 'role', rootTarget),
    buildPastPillar('p2', 'key', rootTarget, true),
  );
  past[1]?.pillars.push(buildPastPillar('p3', 'role', eu));
  const changes = [buildChange('set', minionScope, 'key'), buildChange('delete', eu, 'role')];
  assert.deepEqual(summarizeKeys(await preview({ past })), [
    ['key', SECRET_MASK, 'base', []],
    ['role', null, 'collection:eu', ['base']],
  ]);
  assert.deepEqual(summarizeKeys(await preview({ past, changes })), [
    ['key', null, 'minion_id:web-1#0', ['base']],
    ['role', null, 'base', []],
  ]);
  const { keys } = await preview({ past });
  assert.deepEqual([keys[1]?.winner.pid, keys[1]?.overrode[0]?.pid], ['p3', 'p1']);
  await assert.rejects(preview({ past: past.slice(1) }), { code: 'unavailable' });
  await assert.rejects(preview({ past, collections: ['nowhere'] }), { code: 'bad_request' });
});

test("a task's pillars, including its secrets, reach only its minions and end with the task", async () => {
  const template = { id: 'deploy', name: 'Deploy', schema: true };
  const target = { tgtType: 'task', tgtId: 'k1', pillarenv: 'task:k1' } as const;
  const minions = [{ master: 'salt-1', id: 'web-1' }];
  const record = { id: 'k1', templateId: 'deploy', minions, collections: [], expiresAtMs: undefined };
  await world.write(
    { kind: 'template.put', expect: 'absent', record: template },
    { kind: 'task.create', record },
  );
  await world.addSecret(target, 'password', 'of the task');
  await world.addPillar(target, 'version', '1.2');
  const fetchPillar = async (minionId: string, pillarenv = 'base,task:k1') =>
    toPillarOrCode(await master.client.requestPillar({ minionId, pillarenv }));
  assert.deepEqual(await fetchPillar('web-1'), {
    role: 'none',
    n: 1,
    password: 'of the task',
    version: '1.2',
  });
  assert.equal(await fetchPillar('web-2'), 'forbidden');
  assert.equal(await fetchPillar('web-1', 'task_tpl:deploy;user:ann'), 'forbidden');
  const { keys } = await explain('base,task:k1');
  assert.deepEqual(keys.find(({ name }) => name === 'password')?.winner.pillarenv, 'task:k1');
  await world.write({ kind: 'task.setState', id: 'k1', expectTick: undefined, state: 'cancelled' });
  assert.equal(await fetchPillar('web-1'), 'forbidden', 'at once, on the first merge after the write');
});

test('explain works while the KMS is down', async () => {
  await world.kms.kill('SIGSTOP');
  try {
    assert.equal((await explain('auto')).keys.length, 3);
  } finally {
    await world.kms.kill('SIGCONT');
  }
});

test("a minion's first request registers it through pillar-api", async () => {
  assert.equal(await fetchPillar('new-1'), 'unavailable', 'nobody there to register it');
  const registrations: string[] = [];
  const api = await world.bus.connectAs('pillar-api');
  const registerRoute = createBusRoute(
    estateRegisterMinion,
    async ({ token, master: id, minion_id = '' }) => {
      registrations.push(minion_id);
      assert.equal(token, master.token);
      if (minion_id === 'bad-1') throw new ColonnadeError('unknown_minion', 'not this one');
      if (minion_id === 'lost-1') return {};
      await world.addMinion(id, minion_id, []);
      return {};
    },
  );
  const service = { name: 'pillar-api', version: '0.1.0', description: 'registers minions' } as const;
  await using _served = await api.serve(service, [registerRoute]);
  assert.deepEqual(await fetchPillar('new-1'), { role: 'none', password: 'of root' });
  assert.deepEqual(await fetchPillar('new-1'), { role: 'none', password: 'of root' });
  assert.equal(await fetchPillar('bad-1'), 'unknown_minion');
  assert.equal(await fetchPillar('lost-1'), 'unknown_minion');
  assert.deepEqual(registrations, ['new-1', 'bad-1', 'lost-1']);
});

test("with register: false, an unknown minion gets a new minion's pillar without being registered", async () => {
  const lookupRequest = { minionId: 'typo-1', pillarenv: 'auto', register: false };
  const registrations: unknown[] = [];
  const api = await world.bus.connectAs('pillar-api');
  const registerRoute = createBusRoute(estateRegisterMinion, async ({ minion_id, register }) => {
    registrations.push([minion_id, register]);
    return { collections: ['web', 'deleted-since'] };
  });
  const service = { name: 'pillar-api', version: '0.1.0', description: 'registers minions' } as const;
  await using _served = await api.serve(service, [registerRoute]);
  const pillar = { role: 'web', password: 'of root' };
  assert.deepEqual(toPillarOrCode(await master.client.requestPillar(lookupRequest)), pillar);
  assert.deepEqual(toPillarOrCode(await master.client.requestPillar(lookupRequest)), pillar);
  assert.deepEqual(registrations, [
    ['typo-1', false],
    ['typo-1', false],
  ]);
  // A registered minion gets its real pillar.
  const knownMinionPillar = toPillarOrCode(
    await master.client.requestPillar({ ...lookupRequest, minionId: 'web-1' }),
  );
  assert.deepEqual(knownMinionPillar, { ...pillar, n: 1 });
  assert.equal(registrations.length, 2);
  assert.equal(await world.store.getMinion('salt-1', 'typo-1'), undefined);
});

test('the merger is ready, and its metrics count replies by result', async () => {
  const response = await waitFor('readiness', async () => {
    const probe = await fetch(`${merger.url}/readyz`);
    return probe.ok ? probe : undefined;
  });
  const ready = (await response.json()) as {
    ok: boolean;
    checks: { name: string }[];
  };
  assert.equal(ready.ok, true);
  assert.deepEqual(ready.checks.map(({ name }) => name).sort(), ['bridge', 'merge', 'nats', 'store']);
  const metrics = await (await fetch(`${merger.url}/metrics`)).text();
  assert.match(metrics, /colonnade_merger_requests_total\{code="ok",service="pillar-merger"\} \d+/u);
  assert.match(metrics, /colonnade_merger_redis_usable\{service="pillar-merger"\} 1/u);
});

test('compiles nothing while pillar-api uses another store', async () => {
  const api = await world.bus.connectAs('pillar-api');
  const runner = await world.bus.connectAs('hook-runner');
  let incarnation = 'another';
  await using _serving = await api.serve(
    { name: 'pillar-api', version: '1.0.0', description: 'Names its store.' },
    [createBusRoute(estateGetIncarnation, async () => ({ incarnation }))],
  );
  const compile = () =>
    runner.request(mergerCompile, { minions: [{ master: 'salt-1', minion_id: 'web-1' }] }, startTestCall());
  await eventually('the refusal', () =>
    assert.rejects(compile(), { code: 'unavailable', reason: 'installation_mismatch' }).then(() => true),
  );
  await eventually('the report', async () =>
    (await api.survey()).vitals.some(({ installation_fault: fault }) => fault?.place === 'pillar-merger'),
  );
  await using view = await world.store.openView();
  incarnation = view.clock.incarnation;
  assert.equal((await eventually('a pillar', compile)).items[0]?.ok, true);
});
