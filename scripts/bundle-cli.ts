// Bundles the CLI into a single file that needs only Node.js 26: `node scripts/bundle-cli.ts [FILE]`.
import { chmod, mkdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { build } from 'esbuild';
import { PACKAGE_ROOT, PROGRAMS } from '../packages/service-kit/src/programs.ts';
import { BUNDLE_OPTIONS, RELOCATE_PATHS_PLUGIN } from './bundle/options.ts';

/**
 * The output must parse on Node.js 18 and later, so that an old version prints our message instead of a syntax error.
 */
const TARGET = 'node18';
const BANNER = `#!/usr/bin/env node
if (Number(process.versions.node.split('.')[0]) < 26) {
  console.error('colonnade: this needs Node.js 26 or later, and this is ' + process.version);
  process.exit(2);
}`;

async function bundle(file: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true });
  const draft = `${file}.${process.pid}`;
  try {
    await build({
      ...BUNDLE_OPTIONS,
      entryPoints: [PROGRAMS.colonnade],
      outfile: draft,
      target: TARGET,
      banner: { js: BANNER },
      plugins: [RELOCATE_PATHS_PLUGIN],
      legalComments: 'eof',
    });
    await chmod(draft, 0o755);
    await rename(draft, file);
  } finally {
    await rm(draft, { force: true });
  }
}

await bundle(path.resolve(process.argv[2] ?? path.join(PACKAGE_ROOT, '.colonnade', 'cli', 'colonnade.cjs')));
