import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readPillarApiConfig } from './config.ts';

const REQUIRED = { STORE_PATH: '/var/lib/colonnade/estate.db', NATS_NKEY_SEED: 'seed' };

test('a master may register its whole fleet at once, unless the operator has set a rate', () => {
  const readBurst = (env: Record<string, string>) =>
    readPillarApiConfig({ ...REQUIRED, ...env }).minionsAtOnce;
  assert.equal(readBurst({}), 10_000);
  assert.equal(readBurst({ MINIONS_PER_MINUTE: '' }), 10_000);
  assert.equal(readBurst({ MINIONS_PER_MASTER: '3' }), 600);
  assert.equal(readBurst({ MINIONS_PER_MINUTE: '600' }), 600);
});
