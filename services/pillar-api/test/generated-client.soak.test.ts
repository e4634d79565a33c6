import assert from 'node:assert/strict';
import { appendFile, copyFile, readdir } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { OPERATIONS } from '@colonnade/contracts';
import { ensureVenv } from '@colonnade/test-support/python';
import { startTestStack } from '@colonnade/test-support/stack';
import { setUpClientProject } from './generated-client/project.ts';

const PINS = ['openapi-python-client==0.29.1', 'mypy==2.5.0'];
const MAX_MODELS = 500;

async function countModules(dir: string): Promise<number> {
  const files = await readdir(dir, { recursive: true });
  return files.filter((file) => file.endsWith('.py') && !file.endsWith('__init__.py')).length;
}

test('a generated Python client has every operation, creates a pillar, and publishes and receives events', {
  timeout: 600_000,
}, async (t) => {
  const python = await ensureVenv('openapi-client', PINS);
  await using world = await startTestStack({ exchangePort: 0 });
  const { dir, documentUrl, run, saveExample } = await setUpClientProject(world.stack);
  await saveExample('reference/http-api.md', 'yaml', 'client.yaml');
  // Skip the generator's formatting step.
  await appendFile(path.join(dir, 'client.yaml'), 'post_hooks: []\n');
  const flags = ['--url', documentUrl, '--config', 'client.yaml', '--meta', 'none'];
  const { stdout, stderr } = await run(python, '-m', 'openapi_python_client', 'generate', ...flags);

  const models = await countModules(path.join(dir, 'colonnade_client/models'));
  t.diagnostic(`${models} models`);
  assert.ok(models <= MAX_MODELS, `${models} models: name the repeated ones in src/openapi/names.ts`);
  assert.equal(
    await countModules(path.join(dir, 'colonnade_client/api')),
    OPERATIONS.length,
    stdout + stderr,
  );

  await copyFile(new URL('generated-client/program.py', import.meta.url), path.join(dir, 'program.py'));
  await run(python, '-m', 'mypy', '--strict', '--follow-imports=silent', 'program.py');
  assert.equal((await run(python, 'program.py')).stdout, 'short\nstructured\n');
});
