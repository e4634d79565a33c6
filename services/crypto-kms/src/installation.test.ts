import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Endpoint, kmsDeleteGrantKey, kmsSeal, startCall } from '@colonnade/contracts';
import { openInstallation } from './installation.ts';

const ours = { installation: 'ours', former_ids: [] };
const buildMark = (kid: string) => ({ ...ours, key: { kid, fingerprint: '1' } });

const CASES: [name: string, hasStore: boolean, mark: object | undefined, isHeld: boolean][] = [
  ['a current keyring', true, buildMark('pillars-v1'), false],
  ['an installation that has no ID yet', false, undefined, false],
  ['an outdated keyring', true, buildMark('pillars-v3'), true],
  ['an outdated keyring that has rotated', true, buildMark('pillars-v2'), true],
  ['a foreign keyring', true, { ...ours, installation: 'theirs' }, true],
  ['a used keyring with unmarked streams', true, undefined, true],
  ['a used keyring with an unreadable mark', true, new Error('no answer'), true],
];

for (const [name, hasStore, mark, isHeld] of CASES)
  test(`scheduled key changes ${isHeld ? 'pause' : 'continue'} for ${name}`, async () => {
    const installation = await openInstallation({
      shared: { read: async () => undefined, has: async () => hasStore },
      mac: () => 'ours',
      keys: { find: (kid: string) => (kid === 'pillars-v2' ? { key: Buffer.alloc(32) } : undefined) },
      keyring: { versions: () => [{ kid: 'pillars-v1' }, { kid: 'pillars-v2' }] },
    } as never);
    const readStream = async () => {
      if (mark instanceof Error) throw mark;
      return mark ? [{ payload: Buffer.from(JSON.stringify(mark)) }] : [];
    };
    assert.equal(await installation.isForeign({ readStream } as never), isHeld);
  });

test('a wrong KEK file stops encryption, but a token can be deleted while the state is the real one', async () => {
  const { guard } = await openInstallation({
    shared: { read: async () => undefined },
    mac: () => 'ours',
    keys: { find: () => ({ key: Buffer.alloc(32) }) },
    fixedKid: 'kek',
  } as never);
  const send = (endpoint: Endpoint, installation: string) => {
    const expected = { installation, key: { kid: 'kek', fingerprint: 'another' } };
    const expectedKeyring = Buffer.from(JSON.stringify(expected)).toString('base64url');
    return guard({ endpoint, handle: async () => 'done' }).handle(
      {},
      { ...startCall(1000), expectedKeyring },
    );
  };
  assert.equal(await send(kmsDeleteGrantKey, 'ours'), 'done');
  await assert.rejects(send(kmsSeal, 'ours'), { reason: 'installation_mismatch' });
  await assert.rejects(send(kmsDeleteGrantKey, 'theirs'), { reason: 'installation_mismatch' });
});
