import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VersionMetadata } from '@colonnade/estate-store';
import { openPastView } from './past-view.ts';

type Draft = Partial<VersionMetadata> & Pick<VersionMetadata, 'op' | 'tick'>;
const buildMarks = (pid: string, ...versions: Draft[]): VersionMetadata[] =>
  versions.map((version) => ({
    pid,
    name: pid,
    tgtType: 'root',
    tgtId: 'root',
    pillarenv: 'base',
    isSecret: false,
    purged: false,
    updatedAtMs: version.tick * 1000,
    ...version,
  }));

const FLOOR = { tick: 2, atMs: 2000 };
function createFakeStore(scopes: Record<string, VersionMetadata[]>, incarnations: string[] = []) {
  const queriedScopes: string[] = [];
  const readClock = () => ({ incarnation: incarnations.shift() ?? 'one', tick: 9 });
  const store: Parameters<typeof openPastView>[0] = {
    async listScopePids(scope) {
      queriedScopes.push(scope);
      return scopes[scope]?.map(({ pid }) => pid) ?? [];
    },
    readScopePage: async (scope) => ({
      clock: readClock(),
      historyFloor: FLOOR,
      marks: scopes[scope] ?? [],
      next: undefined,
    }),
    async findScopeChange(scope, { afterMs }) {
      const later = scopes[scope]?.filter(({ updatedAtMs }) => updatedAtMs > afterMs);
      return { clock: readClock(), tick: later?.sort((a, b) => a.tick - b.tick)[0]?.tick };
    },
  };
  return { ...store, asked: queriedScopes };
}
const toPidTicks = (marks: readonly VersionMetadata[]) => marks.map(({ pid, tick }) => [pid, tick]);

test('a time resolves to one clock for all scopes, whichever of them changed first', async () => {
  const otherScope = { pillarenv: 'other' };
  const moved = buildMarks('moved', { op: 'create', tick: 3 }, { op: 'move', tick: 6, ...otherScope });
  const store = createFakeStore({
    base: [...moved, ...buildMarks('gone', { op: 'create', tick: 3 }, { op: 'delete', tick: 5 })],
    other: [...moved, ...buildMarks('late', { op: 'create', tick: 7, ...otherScope })],
  });
  const readAt = async (at: number | string) => {
    const past = await openPastView(store, at, ['base', 'other']);
    return [past.tick, toPidTicks(await past.readScope('base')), toPidTicks(await past.readScope('other'))];
  };
  const before = ['moved', 3];
  assert.deepEqual(await readAt(4), [4, [before, ['gone', 3]], []]);
  assert.deepEqual(await readAt('1970-01-01T00:00:05.999Z'), [5, [before], []]);
  assert.deepEqual(await readAt('1970-01-01T00:00:06.000Z'), [6, [], [['moved', 6]]]);
  assert.deepEqual((await readAt('1970-01-01T00:01:00.000Z'))[0], 9);
  assert.equal(store.asked.length, 8, 'each scope is read once');
  await assert.rejects(readAt(1), { code: 'conflict', message: /only to clock 2, 1970-01-01T00:00:02/u });
});

test('after trimming, the oldest available clock is the first one with a complete history', async () => {
  const base = [
    ...buildMarks('a', { op: 'update', tick: 4 }, { op: 'update', tick: 8 }),
    ...buildMarks('b', { op: 'create', tick: 3 }),
  ];
  const store = createFakeStore({
    base,
    also: buildMarks('c', { op: 'update', tick: 7, pillarenv: 'also' }),
  });
  const trimmedError = { code: 'conflict', message: /only to clock 4,/u };
  await assert.rejects(openPastView(store, 3, ['base']), trimmedError);
  await assert.rejects(openPastView(store, '1970-01-01T00:00:03.999Z', ['base']), trimmedError);
  const past = await openPastView(store, 4, ['base']);
  assert.deepEqual(toPidTicks(await past.readScope('base')), [
    ['a', 4],
    ['b', 3],
  ]);
  await assert.rejects(past.readScope('also'), { code: 'conflict', message: /only to clock 7,/u });
});

test('fails if the estate is restored between reads', async () => {
  const store = createFakeStore({ base: [], other: [] }, ['one', 'two']);
  await assert.rejects(openPastView(store, 4, ['base', 'other']), { code: 'unavailable' });
});
