import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Mutation } from '@colonnade/estate-store';
import type { Round } from '@colonnade/service-kit/jobs';
import { mockClocks } from '../../../../test/support/mock-clocks.ts';
import { create, join, listEnvs, openEstate, place, recipe } from '../../test/narrow-estate.ts';
import { createGenerator } from './generator.ts';
import type { PassParts } from './pass.ts';

test('after a write to a collection or minion, the generator looks only at the minions that have it', async (t) => {
  mockClocks(t);
  await using estate = await openEstate();
  await estate.write([
    listEnvs([], 'absent'),
    ...['eu', 'idle'].map((id) => place(id, undefined, 'absent')),
    place('web', 'eu', 'absent'),
    join('a.example', ['web'], 'absent'),
    join('b.example', [], 'absent'),
    create('idle', 'word', recipe()),
  ]);
  const snapshot = t.mock.method(estate.store, 'snapshot');
  const generator = createGenerator(estate.store, {} as PassParts, { isSetBack: () => false });
  const listScannedAfter = async (...mutations: Mutation[]) => {
    if (mutations.length > 0) await estate.write(mutations);
    generator.notice(mutations);
    snapshot.mock.resetCalls();
    t.mock.timers.tick(60_000);
    while (await generator.isDue()) await generator.run({ signal: t.signal } as Round);
    const scopes = snapshot.mock.calls.flatMap((call) => call.arguments[0].scopes);
    return scopes.flatMap((scope) => /^minion_id:(.)/u.exec(scope)?.[1] ?? []).join();
  };
  const copy = (scope: string) => create(scope, 'copy', { '!ref': 'word' });
  const ownCopy = copy('b.example');
  assert.equal(await listScannedAfter(), 'a,b');
  assert.equal(await listScannedAfter(copy('eu')), 'a');
  assert.equal(await listScannedAfter(ownCopy), 'b');
  assert.equal(
    await listScannedAfter({ kind: 'pillar.delete', pid: ownCopy.record.pid, expectTick: undefined }),
    'b',
  );
  assert.equal(await listScannedAfter(create('idle', 'other', recipe())), '');
  assert.equal(await listScannedAfter(copy('base')), 'a,b');
});
