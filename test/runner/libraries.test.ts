import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { bundleLibraries } from './bundle-libraries.ts';

const root = path.join(import.meta.dirname, '..', '..');

const PROGRAM = `
import * as contracts from '@colonnade/contracts';
import { z } from 'zod';
import { zPillarName } from './src/names.ts';
console.log(JSON.stringify({
  names: Object.keys(contracts),
  isOneCopy: zPillarName === contracts.zPillarName,
  isOneZod: contracts.zFileScope.constructor === z.ZodDiscriminatedUnion,
  stack: (() => { try { contracts.formatFileScope() } catch (error) { return error.stack } })(),
}));`;

async function inspect(libraries: string | undefined) {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--import', path.join(import.meta.dirname, 'preload.ts'), '--input-type=module', '-e', PROGRAM],
    {
      cwd: path.join(root, 'packages', 'contracts'),
      env: { ...process.env, COLONNADE_TEST_LIBRARIES: libraries },
    },
  );
  return JSON.parse(stdout) as { names: string[]; isOneCopy: boolean; isOneZod: boolean; stack: string };
}

test('a bundled module has the exports of its source, and every way to import it gives the same objects', async () => {
  await bundleLibraries(root);
  const source = await inspect(undefined);
  const bundled = await inspect(process.env.COLONNADE_TEST_LIBRARIES);
  assert.match(source.stack, /file-scope\.ts/u);
  assert.match(bundled.stack, /contracts\.js/u);
  assert.deepEqual(bundled.names, source.names);
  assert.deepEqual([bundled.isOneCopy, bundled.isOneZod], [true, true]);
});
