import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { checkNodePins } from './check-node.ts';

const PUBLISHED: Record<string, string[]> = {
  behind: ['24.9.0', '24.10.0', '24.11.0-rc.1', '25.0.0'],
  current: ['24.8.0', '24.9.0', '25.0.0'],
};

test('warns of a newer Node.js in the same major version, and says when the registry gave no answer', async () => {
  await using registry = createServer((request, response) => {
    const name = request.url?.slice(1) ?? '';
    const versions = PUBLISHED[name]?.map((version) => [version, { name, version }]);
    response.writeHead(versions ? 200 : 503, { 'content-type': 'application/json' });
    response.end(
      JSON.stringify({
        name,
        'dist-tags': { latest: '25.0.0' },
        versions: Object.fromEntries(versions ?? []),
      }),
    );
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`;
  const env = { PATH: process.env.PATH, npm_config_registry: url, npm_config_noproxy: '127.0.0.1' };
  const pins = ['behind', 'current', 'down'].map((name) => [
    name,
    { name, version: '24.9.0', integrity: '' },
  ]);

  const warnings = await checkNodePins(Object.fromEntries(pins), env);

  assert.equal(warnings.length, 2, warnings.join('\n'));
  assert.match(String(warnings[0]), /^Node\.js 24\.10\.0 is available for behind, but .* pins 24\.9\.0/u);
  assert.match(String(warnings[1]), /^could not find out whether Node\.js 24\.9\.0 is the newest for down/u);
});
