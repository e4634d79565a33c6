import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '../../test/support/temp.ts';
import { NODE_PACKAGES } from './node-packages.mjs';

it('a Node.js without TypeScript support runs the package, but not a checkout', async () => {
  await using dir = await tempDir('node');
  const resolvePath = (name: string) => path.join(dir.path, name);
  await cp(import.meta.dirname, resolvePath('scripts/bootstrap'), { recursive: true });
  const wrapper = `#!/bin/sh\nexec '${process.execPath}' --no-strip-types "$@"\n`;
  await writeFile(resolvePath('node'), wrapper, { mode: 0o755 });
  const platform = `${process.platform}-${process.arch}`;
  const pinned = resolvePath(`node-${NODE_PACKAGES[platform]?.version}-${platform}/bin/node`);
  await mkdir(path.dirname(pinned), { recursive: true });
  await symlink(process.execPath, pinned);
  const script = `const { ensureBundle } = await import('./scripts/bootstrap/bundle.mjs');
    process.stdout.write((await ensureBundle()).node);`;
  const options = { cwd: dir.path, env: { PATH: dir.path, HOME: dir.path, COLONNADE_CACHE: dir.path } };
  const chooseNode = async () =>
    (await promisify(execFile)('node', ['--input-type=module', '--eval', script], options)).stdout;
  assert.equal(await chooseNode(), process.execPath);

  for (const name of ['scripts/bundle', 'node_modules']) await mkdir(resolvePath(name));
  await writeFile(resolvePath('scripts/bundle/main.ts'), '');
  await writeFile(resolvePath('node_modules/.modules.yaml'), 'devDependencies: false');
  assert.equal(await chooseNode(), pinned);

  options.env.PATH += `${path.delimiter}${path.dirname(process.execPath)}`;
  assert.equal(await chooseNode(), process.execPath, 'a suitable Node.js later on the PATH is preferred');
});
