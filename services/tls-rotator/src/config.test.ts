import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTlsRotatorConfig } from './config.ts';
import { parseAllowedAddresses } from './spec.ts';

const validEnv = { ALLOWED_SOURCE_NAMESPACES: 'ingress', SPOOL_DIR: 'spool', NATS_NKEY_SEED: 'x' };

test('reports all configuration errors together', () => {
  const env = {
    ...validEnv,
    ALLOWED_NODE_PATHS: 'etc',
    ALLOWED_NODE_ADDRESSES: 'node-1',
    SECRET_WRITERS: '0',
    LEASE_MS: '1',
  };
  assert.throws(() => readTlsRotatorConfig(env), /4 fault/u);
  assert.equal(readTlsRotatorConfig(validEnv).nodeAddresses, undefined);
});

test('allows only addresses within the listed networks', () => {
  const allowed = parseAllowedAddresses('10.0.0.0/24, 10.1.0.7,fd00::/64');
  for (const address of ['10.0.0.1', '10.1.0.7', 'fd00::1']) assert.ok(allowed.check(address), address);
  for (const address of ['10.0.1.1', '10.1.0.8', 'fd01::1', 'node-1', '10.0.0', ''])
    assert.ok(!allowed.check(address), address);
  for (const text of ['10.0.0.0/33', '10.0.0.0/', 'x', '10.0.0.0/8/9', 'fd00::/129'])
    assert.throws(() => parseAllowedAddresses(text), text);
});
