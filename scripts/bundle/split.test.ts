import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { tempDir } from '../../test/support/temp.ts';
import { BUNDLE_OPTIONS, COMPACT_OPTIONS, wrapForWarmStart } from './options.ts';
import { SPLIT_OPTIONS, toNumberedParts } from './split.ts';

const SOURCES = {
  'main.js': `import { rmSync } from 'node:fs';
    import { count, increment } from './shared.js';
    console.log('main');
    if (process.argv[2] === 'upgrade') rmSync(__filename);
    if (process.argv[2] !== 'idle') import('./command.js').then(({ run }) => console.log(run(), increment(), count));`,
  'command.js': "import { increment } from './shared.js'; export const run = () => increment();",
  'shared.js': "console.log('shared'); export let count = 0; export const increment = () => ++count;",
};

test('a part runs once, on first use, whatever becomes of its file or its cache', async () => {
  await using dir = await tempDir('split');
  const resolvePath = (name: string) => path.join(dir.path, name);
  for (const [name, text] of Object.entries(SOURCES)) writeFileSync(resolvePath(name), text);
  const { outputFiles } = await build({
    ...BUNDLE_OPTIONS,
    ...COMPACT_OPTIONS,
    ...SPLIT_OPTIONS,
    entryPoints: [resolvePath('main.js')],
    outdir: dir.path,
    write: false,
  });
  writeFileSync(resolvePath('bundle.js'), wrapForWarmStart(...(await toNumberedParts(outputFiles))));
  const warmStart = JSON.stringify(path.join(import.meta.dirname, 'warm-start.cjs'));
  writeFileSync(
    resolvePath('launcher.cjs'),
    `require(${warmStart})(__dirname + '/bundle.js', process.argv[2]);`,
  );
  const run = (word: string, ...flags: string[]) =>
    String(execFileSync(process.execPath, [...flags, resolvePath('launcher.cjs'), word]));
  const expected = 'main\nshared\n1 2 2\n';

  assert.equal(run('idle'), 'main\n');
  assert.equal(run('../work'), expected);
  const caches = readdirSync(dir.path).filter((name) => name.endsWith('.compiled'));
  assert.deepEqual(caches, ['bundle.js.default.compiled', 'bundle.js.idle.compiled']);
  const cache = resolvePath('bundle.js.default.compiled');
  const { ino, size } = statSync(cache);
  assert.equal(run('../work'), expected);
  assert.equal(statSync(cache).ino, ino, 'a complete cache is not written again');
  truncateSync(cache, size - 1);
  assert.equal(run('../work'), expected);
  assert.notEqual(statSync(cache).ino, ino, 'a damaged cache is replaced');
  const replaced = statSync(cache).ino;
  // V8 rejects code that was compiled with other flags, as it does code from another version.
  assert.equal(run('../work', '--no-lazy'), expected);
  assert.notEqual(statSync(cache).ino, replaced, 'a foreign cache is replaced');
  assert.equal(run('upgrade'), expected);
});
