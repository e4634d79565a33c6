import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { lookupCheck } from './lookups.ts';

const visible = { name: 'colonnade_secret/db', pillarenv: 'base', value: 'text', isSecret: false };
const hide = (value: Value) => ({
  ...visible,
  isSecret: true,
  value: joinOutline({}, { value, hidden: true }),
});
const secret = hide({ '!secret-ref': 'other' });

async function check(record: object, rows: object[] = [], serve = 'live', door = 'pillar'): Promise<string> {
  const store = {
    listOutlines: async () => ({ rows }),
    listPillars: async () => ({ rows }),
    listMasters: async () => [{ serve }],
  };
  const findings = await lookupCheck.run(
    { store } as never,
    { door, records: [{ kind: 'pillar', ...record }] } as never,
  );
  return findings.map(({ error, detail }) => `${error ? 'refused' : 'warning'}: ${detail}`).join('\n');
}

test('a collection of lookup secrets refuses its first visible pillar', async () => {
  const stray = { ...visible, name: 'smtp/password', tgtType: 'collection', tgtId: 'north.secrets' };
  const hidden = { ...stray, ...secret, name: 'other' };
  for (const name of ['smtp/password', 'colonnade_secrets/smtp/password'])
    assert.match(
      await check({ after: { ...stray, name } }, [secret, hidden]),
      /^refused: .* colonnade_secret\/smtp\/password,/u,
    );
  assert.match(await check({ after: stray, isRestored: true }, [secret]), /^warning/u);
  assert.match(await check({ after: stray }, [secret], 'live', 'import'), /^warning/u);
  for (const rows of [[], [hidden], [secret, stray]]) assert.equal(await check({ after: stray }, rows), '');
  for (const after of [hidden, { ...stray, tgtId: 'web' }, { ...stray, tgtType: 'minion' }])
    assert.equal(await check({ after }, [secret]), '');
});

test('a secret that cannot be looked up gets a warning', async () => {
  const master = { kind: 'master', after: { serve: 'generation' } };
  assert.equal(await check({ after: secret }), '');
  assert.equal(await check(master), '');
  assert.match(await check({ after: secret }, [], 'generation'), /^warning: .* serve: generation/u);
  assert.match(await check(master, [secret]), /^warning: .* serve: generation/u);
});
