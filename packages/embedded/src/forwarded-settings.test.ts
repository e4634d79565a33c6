import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getForwardedSettings, listIgnoredSettings } from './forwarded-settings.ts';

test('ignores and names the settings that need a second process of a service', () => {
  const env = { API_ROLE: 'events', HOOKS_ON_STANDBYS: 'true', HOOKS_CONCURRENCY: '8' };
  assert.deepEqual(listIgnoredSettings(env), ['API_ROLE', 'HOOKS_ON_STANDBYS']);
  assert.deepEqual(getForwardedSettings('pillar-api', env), {});
  assert.deepEqual(getForwardedSettings('hook-runner', env), { HOOKS_CONCURRENCY: '8' });
});
