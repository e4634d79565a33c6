import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import type { MasterRedisAuthRefusal, MinionFailureKind } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import {
  ALL_CHECKS,
  type HealthEvidence,
  runHealthChecks,
  type UnknownStatesReason,
} from '@colonnade/health';
import { tempDir } from '@colonnade/test-support/temp';
import { createPerMasterMinionCounter } from '../minions/counts.ts';
import { recordMinionEvidence } from '../minions/states/record.ts';
import { readMinionStateSummary } from './fleet-evidence.ts';

const HOUR_MS = 3_600_000;
const FLEET_CHECK_NAMES = ['rejected', 'failed_minions', 'minion_states', 'silent_master', 'locked_out'];
const IDS = Array.from({ length: 30 }, (_, i) => `web-${10 + i}`);

/** The master `east` has minions, and `empty` has none. */
async function start() {
  const resources = new AsyncDisposableStack();
  const path = `${resources.use(await tempDir('minion-problems')).path}/estate.sqlite`;
  const store = resources.use(await openSqliteStore({ path }));
  const mutations = [
    ...['east', 'empty'].map((id): Mutation => {
      const record = { id, envs: [], tokenIds: [], onUnknownMinion: 'refuse' as const };
      return { kind: 'master.put', expect: 'absent', record };
    }),
    ...IDS.map((id): Mutation => {
      const record = { master: 'east', id, collections: [], registeredBy: 't' };
      return { kind: 'minion.put', expect: 'absent', record };
    }),
  ];
  await store.write({ mutations, events: [], by: 't', atMs: 1 });
  const fail = (fault: MinionFailureKind, ids: readonly string[]) => {
    const failure = { master: 'east', at_ms: Date.now(), pillarenv: 'auto', fault, code: 'x', reason: fault };
    return recordMinionEvidence(store, { outcomes: ids.map((id) => ({ ...failure, id })) });
  };
  const examine = async ({
    afterHours = 0,
    silenceHours = 0,
    gap = undefined as UnknownStatesReason | undefined,
    refusals = [] as MasterRedisAuthRefusal[],
  } = {}) => {
    const nowMs = Date.now() + afterHours * HOUR_MS;
    const fleet = await readMinionStateSummary(
      store,
      await createPerMasterMinionCounter({ store })(),
      gap,
      nowMs,
    );
    const config = { masterSilenceS: silenceHours * 3600 };
    const evidence = {
      store,
      fleet,
      config,
      vitals: [{ redis_refusals: refusals }],
    } as unknown as HealthEvidence;
    const checks = ALL_CHECKS.filter(({ name }) => FLEET_CHECK_NAMES.includes(name));
    const findings = await runHealthChecks(checks, evidence);
    const { counts } = fleet;
    return { findings, counts, said: findings.map(({ check, problem }) => `${check} ${problem?.urgency}`) };
  };
  return { path, store, fail, examine, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

test('failed minions are a problem for a day, and only a warning after an outage', async () => {
  await using world = await start();
  assert.deepEqual((await world.examine()).said, []);
  await world.fail('data', IDS.slice(0, 25));
  await world.fail('refusal', ['web-35']);
  await world.fail('passing', ['web-36']);
  const { said, findings, counts } = await world.examine();
  assert.deepEqual(said, ['merges now', 'failed_minions now', 'failed_minions soon']);
  assert.equal(findings[0]?.problem?.title, 'Merges fail for 25 minions');
  assert.match(
    findings[0]?.problem?.detail ?? '',
    /^east\/web-10, .*web-14 \(pillarenv auto\): data; and 20 more/u,
  );
  assert.deepEqual([counts.failed, counts.unknown], [27, 3]);
  const later = await world.examine({ afterHours: 25 });
  assert.deepEqual([later.said, later.counts.failed], [[], 27]);
});

test('a mistyped pillarenv becomes a problem only if the minion asks for it again', async () => {
  await using world = await start();
  const refuse = async (pillarenv: string, at_ms: number) => {
    const refusal = { fault: 'refusal', code: 'forbidden', reason: 'not meant for this minion' } as const;
    await recordMinionEvidence(world.store, {
      outcomes: [{ master: 'east', id: 'web-10', at_ms, pillarenv, ...refusal }],
    });
    const { said, counts } = await world.examine();
    assert.equal(counts.failed, 1);
    return said;
  };
  const atMs = Date.now() - 1000;
  assert.deepEqual(await refuse('prdo', atMs), []);
  assert.deepEqual(await refuse('prdo', atMs), [], 'a report that is sent twice');
  assert.deepEqual(await refuse('prdo', atMs + 1), ['failed_minions now']);
  assert.deepEqual(await refuse('other', atMs + 2), ['failed_minions now']);
});

test('a minion that was deleted without its state is not reported', async () => {
  await using world = await start();
  await world.fail('refusal', ['web-10']);
  using db = new DatabaseSync(world.path);
  db.exec("DELETE FROM minions WHERE id = 'web-10'");
  assert.deepEqual((await world.examine()).said, []);
  assert.equal((await world.examine()).counts.failed, 0);
});

test('without reports no minion is current, and a lasting gap is a problem', async () => {
  await using world = await start();
  await recordMinionEvidence(world.store, {
    outcomes: [{ master: 'east', id: 'web-10', at_ms: 1, clock: 1 }],
  });
  assert.equal((await world.examine()).counts.current, 1);
  for (const [gap, problems] of [
    [{ kind: 'absent' }, []],
    [{ kind: 'unreported', forMs: 1000 }, []],
    [{ kind: 'unreported', forMs: 61_000 }, ['minion_states soon']],
    [{ kind: 'overdue', forMs: 130_000 }, ['minion_states soon']],
  ] as const) {
    const { counts, said } = await world.examine({ gap });
    assert.deepEqual([counts.current, counts.unknown, said], [0, IDS.length, problems]);
  }
});

test('a master with minions is silent if the store has no recent pillar for it', async () => {
  await using world = await start();
  const findSilentMasters = async (overrides: Parameters<typeof world.examine>[0]) =>
    (await world.examine({ silenceHours: 24, afterHours: 25, ...overrides })).findings
      .filter(({ check }) => check === 'silent_master')
      .map(({ about }) => about);
  assert.deepEqual(await findSilentMasters({}), []);
  await recordMinionEvidence(world.store, { masters: [{ id: 'east' }, { id: 'empty' }] });
  assert.deepEqual(await findSilentMasters({}), ['east']);
  assert.deepEqual(await findSilentMasters({ afterHours: 23 }), []);
  assert.deepEqual(await findSilentMasters({ silenceHours: 0 }), []);
  await recordMinionEvidence(world.store, {
    masters: [{ id: 'east', servedAtMs: Date.now() - 2 * HOUR_MS }],
  });
  assert.deepEqual(await findSilentMasters({ afterHours: 23 }), ['east']);
  await recordMinionEvidence(world.store, { masters: [{ id: 'east', servedAtMs: Date.now() }] });
  assert.deepEqual(await findSilentMasters({ afterHours: 23 }), []);
});

test('a master is locked out only if Redis has refused it since its last pillar', async () => {
  await using world = await start();
  const servedAtMs = Date.now();
  await recordMinionEvidence(world.store, { masters: [{ id: 'east', servedAtMs }] });
  const check = async (kind: MasterRedisAuthRefusal['kind'], afterMs: number, overrides = {}) => {
    const refusals = [{ master: 'east', kind, at_ms: servedAtMs + afterMs }];
    return (await world.examine({ afterHours: 1, refusals, ...overrides })).said;
  };
  assert.deepEqual(await check('password', 10_000), ['locked_out soon']);
  assert.deepEqual(await check('permission', 10_000), ['locked_out now']);
  assert.deepEqual(await check('password', -10_000), []);
  assert.deepEqual(await check('password', 10_000, { afterHours: -1 }), [], 'it has just been served');
  assert.deepEqual(await check('password', 10_000, { afterHours: 25 }), []);
});

test('minions whose master has a revoked token get the command that replaces it', async () => {
  await using world = await start();
  const refusal = { fault: 'refusal', code: 'unauthorized', reason: 'the token was revoked' } as const;
  await recordMinionEvidence(world.store, {
    outcomes: [{ master: 'east', id: 'web-10', at_ms: Date.now(), ...refusal }],
  });
  assert.match(
    String((await world.examine()).findings[0]?.problem?.detail),
    /colonnade master token create/u,
  );
});
