import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, startCall } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { buildMinionNameFacts, buildPillar, dropUnreferencedHiddenKeys, mergeScopes } from '@colonnade/merge';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { buildProvenance } from './provenance.ts';
import { fetchAcceptedPillarKeys } from './serve-generation.ts';

const buildStoredValue = (value: Value, hidden = false) =>
  joinOutline({ $enc: { ct_b64: 'same' } }, { value, hidden });

/** Builds a minion's pillar from its accepted outlines and its live records. */
async function serve(outlines: Record<string, Value>, records: Partial<PillarRecord>[]): Promise<string> {
  const target = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' } as const;
  const sources = Object.entries(outlines).map(([name, value]) => ({
    name,
    strategy: 'whole' as const,
    layers: [{ ...target, value }],
  }));
  const live = new Map((records as PillarRecord[]).map((winner) => [winner.name, { winner, overrode: [] }]));
  const minion = { master: 'm1', minionId: 'web-1' };
  const { keys } = await fetchAcceptedPillarKeys(
    minion,
    live,
    { autoScopes: ['base'], omitsEmptyCollections: false, compiled: undefined },
    async () => ({ pillar: {}, sources }),
    startCall(60_000),
  );
  return stringifyOrdered(
    buildPillar(dropUnreferencedHiddenKeys(keys), buildMinionNameFacts('m1', 'web-1'), new Map()).pillar,
  );
}

test('a live outline with the same secrets does not replace the accepted one', async () => {
  const live = { name: 'app', pillarenv: 'base', isSecret: true, value: buildStoredValue({ port: 2n }) };
  assert.equal(await serve({ app: buildStoredValue({ port: 1n }) }, [live]), '{"app":{"port":1}}');
});

test('references see the pillar of a task that overrides a hidden name', async () => {
  const accepted = { app: buildStoredValue({ '!ref': 'host' }), host: buildStoredValue('accepted', true) };
  const taskRecord = { name: 'host', pillarenv: 'task:t1', isSecret: false, value: 'of the task' };
  assert.equal(await serve(accepted, [taskRecord]), '{"app":"of the task","host":"of the task"}');
});

test('another environment is merged into an accepted value only if that value is unchanged', async () => {
  const serveWithProd = async (current: Value) => {
    const scopes = {
      base: { colonnade_merge: { app: 'deep' }, app: current },
      prod: { app: { tier: 'prod' } },
    };
    const live = mergeScopes(Object.keys(scopes), (pillarenv) =>
      Object.entries(scopes[pillarenv as keyof typeof scopes]).map(
        ([name, value]) =>
          ({ pid: pillarenv + name, pillarenv, name, value, isSecret: false }) as PillarRecord,
      ),
    );
    const compiled = { pillar: { app: current }, secrets: [] };
    const { keys, collections } = await fetchAcceptedPillarKeys(
      { master: 'm1', minionId: 'web-1' },
      live,
      { autoScopes: ['base'], omitsEmptyCollections: true, compiled },
      async () => ({ pillar: { app: { port: 1n } }, sources: [] }),
      startCall(60_000),
    );
    assert.deepEqual(collections, []);
    return stringifyOrdered(buildPillar(keys, buildMinionNameFacts('m1', 'web-1'), new Map()).pillar);
  };
  assert.equal(await serveWithProd({ port: 1n }), '{"app":{"port":1,"tier":"prod"}}');
  await assert.rejects(serveWithProd({ port: 2n }), { code: 'forbidden' });
});

test('a part of auto gets an overridden value only while that is unchanged', async () => {
  const minion = { master: 'm1', minionId: 'web-1' };
  const toScope = (pillarenv: string, values: Record<string, Value>) =>
    Object.entries(values).map(
      ([name, value]) => ({ pid: pillarenv + name, pillarenv, name, value, isSecret: false }) as PillarRecord,
    );
  const scopes = { base: toScope('base', { port: 1n, motd: 'old' }), web: toScope('web', { port: 2n }) };
  const merged = mergeScopes(['base', 'web'], (pillarenv) => scopes[pillarenv as keyof typeof scopes]);
  const generation = { pillar: { port: 2n, motd: 'old' }, sources: [] };
  const provenance = buildProvenance(minion, generation, merged, 'key');
  const serveBase = async (values: Record<string, Value>) => {
    const base = toScope('base', values);
    const gate = {
      autoScopes: ['base', 'web'],
      partial: new Map([['base', base]]),
      key: 'key',
      omitsEmptyCollections: true,
      compiled: undefined,
    };
    const fetchAccepted = async () => ({ ...generation, provenance });
    const { keys } = await fetchAcceptedPillarKeys(
      minion,
      mergeScopes(['base'], () => base),
      gate,
      fetchAccepted,
      startCall(60_000),
    );
    return stringifyOrdered(buildPillar(keys, buildMinionNameFacts('m1', 'web-1'), new Map()).pillar);
  };
  assert.equal(await serveBase({ port: 1n, motd: 'new', added: true }), '{"motd":"old","port":1}');
  await assert.rejects(serveBase({ port: 3n, motd: 'old' }), { code: 'forbidden' });
});
