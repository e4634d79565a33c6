import path from 'node:path';
import { after } from 'node:test';
import { build, stop } from 'esbuild';
import { BUNDLE_OPTIONS, RELOCATE_PATHS_PLUGIN } from '../../scripts/bundle/options.ts';
import { tempDir } from './temp.ts';

/** Bundles a program that a test file starts dozens of times. @returns the file for `node FILE` */
export async function bundleFixture(source: string): Promise<string> {
  const dir = await tempDir('fixture');
  after(() => dir[Symbol.asyncDispose]());
  const outfile = path.join(dir.path, 'program.cjs');
  await build({
    ...BUNDLE_OPTIONS,
    plugins: [RELOCATE_PATHS_PLUGIN],
    entryPoints: [source],
    outfile,
  }).finally(stop);
  return outfile;
}
