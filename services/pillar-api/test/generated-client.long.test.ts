import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ensureVenv } from '../../../test/support/python.ts';
import { startWorld } from './support.ts';

test('a client generated from the OpenAPI document creates, updates and deletes a pillar', {
  timeout: 600_000,
}, async () => {
  const python = await ensureVenv('openapi-client', ['openapi-python-client==0.26.2']);
  await using world = await startWorld();
  const env = { URL: world.api.url, TOKEN: world.adminToken, PYTHONPATH: world.dir };
  const run = (...args: string[]) => promisify(execFile)(python, args, { cwd: world.dir, env });
  // Skip the generator's formatting step.
  await writeFile(path.join(world.dir, 'config.json'), '{"post_hooks":[]}');
  await run(
    ...['-m', 'openapi_python_client', 'generate', '--url', `${world.api.url}/openapi.json`],
    ...['--config', 'config.json', '--meta', 'none', '--output-path', 'generated'],
  );
  assert.equal((await run(path.join(import.meta.dirname, 'generated_client.py'))).stdout, '1 2 412 404\n');
});
