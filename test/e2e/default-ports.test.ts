import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SERVICE_SETTINGS } from '../../scripts/reference/settings.ts';

test('services on one host have distinct default ports', () => {
  const ports = Object.values(SERVICE_SETTINGS)
    .flatMap((settings) => Object.values(settings))
    .filter(({ env }) => env === 'OPS_PORT' || env === 'HTTP_PORT')
    .map(({ fallback }) => fallback);
  assert.ok(ports.length >= 6, ports.join(' '));
  assert.equal(new Set(ports).size, ports.length, ports.join(' '));
});
