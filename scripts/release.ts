// `npm run release` writes the npm package as an archive for hosts, or as a folder for the container image. Workspace
// packages are imported only after they are installed, so that this runs in a fresh checkout.
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import manifest from '../package.json' with { type: 'json' };
import { ensureBundle } from './bootstrap/bundle.mjs';
import { renderPackedSaltPillar, SALT_PILLAR_FILE } from './salt-pillar.ts';

const root = path.dirname(import.meta.dirname);
const ARCHIVE = `dist/colonnade-${manifest.version}.tar.gz`;
const USAGE = `npm run release [-- [--archive FILE] [--runtimes] | --folder DIR | --check]

  --archive FILE   write the release to this file (default: ${ARCHIVE}),
                   with its bill of materials and SHA256SUMS alongside
  --runtimes       also write Node.js and nats-server for x64 and arm64 hosts (needs Go)
  --folder DIR     write it into a new folder, unpacked
  --check          write nothing, but list the test files that have not passed since the version
                   was raised, and fail if there are any. Also warn if npm has a newer Node.js`;

const buildFiles = () => ({ [path.relative(root, SALT_PILLAR_FILE)]: renderPackedSaltPillar() });

async function prepare() {
  const { program } = await ensureBundle();
  if (program.endsWith('.ts'))
    throw new Error('a release needs the bundler: install the packages without --prod');
  return await import('../packages/deploy/src/release-files.ts');
}

async function writeFolder(folder: string): Promise<void> {
  if (existsSync(folder)) throw new Error(`${folder} already exists: specify a new folder`);
  (await prepare()).writeRelease(folder, buildFiles());
}

async function writeArchive(file: string, withRuntimes = false): Promise<void> {
  const { packRelease } = await prepare();
  const tempDir = mkdtempSync(path.join(tmpdir(), 'colonnade-release-'));
  try {
    mkdirSync(path.dirname(file), { recursive: true });
    packRelease(`${file}.partial`, tempDir, buildFiles());
    renameSync(`${file}.partial`, file);
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
  const sbomFile = `${file.replace(/\.(?:tar\.gz|tgz)$/u, '')}.cdx.json`;
  copyFileSync(path.join(root, 'lib', 'bom.cdx.json'), sbomFile);
  const runtimes = withRuntimes ? await (await import('./bundle/runtimes.ts')).writeRuntimes(sbomFile) : [];
  const { writeChecksums } = await import('../packages/deploy/src/checksums.ts');
  await writeChecksums(path.dirname(file), [path.basename(file), path.basename(sbomFile), ...runtimes]);
}

/** The check is imported on demand, because the container image is built without the tests. */
async function check(): Promise<void> {
  const { checkTestResults } = await import('./release/check-results.ts');
  const { checkNodePins } = await import('./release/check-node.ts');
  const { checkPinDates } = await import('./release/check-pins.ts');
  const [warnings, { isComplete, lines }] = await Promise.all([checkNodePins(), checkTestResults(root)]);
  console.log(lines.join('\n'));
  for (const warning of [...warnings, ...checkPinDates(Date.now())]) console.error(`warning: ${warning}`);
  if (!isComplete) process.exitCode = 1;
}

try {
  const { values } = parseArgs({
    options: {
      help: { type: 'boolean' },
      archive: { type: 'string' },
      folder: { type: 'string' },
      runtimes: { type: 'boolean' },
      check: { type: 'boolean' },
    },
  });
  // Without the `--`, npm keeps the option to itself, and writing a release would look like a check that passed.
  if (process.env.npm_config_check)
    throw new Error('npm took --check for itself. Use: npm run release -- --check');
  const { help, archive, folder, runtimes } = values;
  if (runtimes && folder !== undefined)
    throw new Error('--runtimes writes archives, so it cannot be used with --folder');
  if (help) console.log(USAGE);
  else if (values.check) {
    if (Object.keys(values).length > 1)
      throw new Error('--check writes no release, so it takes no other option');
    await check();
  } else {
    const target = path.resolve(folder ?? archive ?? path.join(root, ARCHIVE));
    await (folder === undefined ? writeArchive(target, runtimes) : writeFolder(target));
    console.log(target);
  }
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
