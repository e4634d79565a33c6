import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cp, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '../../test/support/temp.ts';

const checkout = path.join(import.meta.dirname, '..', '..');
const RECORD = 'node_modules/.modules.yaml';

it('the CLI installs nothing in a checkout that was installed with --prod', async () => {
  await using dir = await tempDir('prod');
  const resolvePath = (name: string) => path.join(dir.path, name);
  for (const name of ['package.json', 'scripts'])
    await cp(path.join(checkout, name), resolvePath(name), { recursive: true });
  await symlink(path.join(checkout, 'packages'), resolvePath('packages'));
  await mkdir(resolvePath('node_modules'));
  const record = await readFile(path.join(checkout, RECORD), 'utf8');
  await writeFile(resolvePath(RECORD), record.replace(/(?<=devDependencies"?: )true/u, 'false'));

  const env = { HOME: dir.path, COLONNADE_CACHE: resolvePath('cache') };
  const args = [resolvePath('scripts/colonnade.mjs'), 'bus', 'creds', '--dir', resolvePath('nats')];
  await promisify(execFile)(process.execPath, args, { env });
  assert.ok((await readdir(resolvePath('nats'))).includes('nkeys.conf'));
  assert.deepEqual(await readdir(resolvePath('node_modules')), ['.modules.yaml']);
});
