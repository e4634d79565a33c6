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

async function check(record: object, rows: object[] = [], door = 'pillar'): Promise<string> {
  const store = {
    listOutlines: async () => ({ rows }),
    listPillars: async () => ({ rows }),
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
  assert.match(await check({ after: stray }, [secret], 'import'), /^warning/u);
  for (const rows of [[], [hidden], [secret, stray]]) assert.equal(await check({ after: stray }, rows), '');
  for (const after of [hidden, { ...stray, tgtId: 'web' }, { ...stray, tgtType: 'minion' }])
    assert.equal(await check({ after }, [secret]), '');
});
