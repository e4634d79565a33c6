// `npm run release`: the services with their packages, as an archive for hosts or as a folder for the image.
// It imports no package, so that it runs in a fresh checkout.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import manifest from '../package.json' with { type: 'json' };
import { resolveCache } from './bootstrap/cache.mjs';
import { ensurePnpm } from './bootstrap/dependencies.mjs';
import { installEnv, runInstaller } from './bootstrap/npm.mjs';
import { StepError, step } from './bootstrap/steps.mjs';

const root = path.dirname(import.meta.dirname);
const ARCHIVE = `dist/colonnade-${manifest.version}.tar.gz`;
const USAGE = `npm run release [-- --archive FILE | --folder DIR]

  --archive FILE   write the release to this file (default: ${ARCHIVE})
  --folder DIR     write it into a new folder, unpacked`;

const FILES = [
  'package.json',
  'pnpm-lock.yaml',
  'pnpm-workspace.yaml',
  'test/package.json',
  'LICENSE',
  'README.md',
  'CHANGELOG.md',
];
const FOLDERS = ['docs', 'infra', 'packages', 'scripts', 'services'];
const FOR_DEVELOPERS = /\/(node_modules|__pycache__|dist|\.colonnade)$|^\w+\/[^/]+\/tests?$|\.test\.ts$/u;
const NEVER_LOADED = /\.(map|d\.[cm]?ts)$/u;

async function writeFolder(folder: string): Promise<void> {
  if (existsSync(folder)) throw new Error(`${folder} exists already: name a new folder`);
  const filter = (file: string) => !FOR_DEVELOPERS.test(path.relative(root, file));
  for (const name of [...FILES, ...FOLDERS]) {
    cpSync(path.join(root, name), path.join(folder, name), { recursive: true, filter });
  }
  const cache = resolveCache(root, process.env);
  const env = { ...installEnv(cache, process.env), CI: 'true' };
  const install = [
    'install',
    '--frozen-lockfile',
    '--prod',
    '--prefer-offline',
    '--package-import-method=copy',
  ];
  const pnpm = await ensurePnpm(cache, env);
  await step('packages of the release', () =>
    runInstaller([process.execPath, pnpm, ...install], { cwd: folder, env }),
  );
  prune(path.join(folder, 'node_modules'));
  // Each service has an account of its own, whatever the umask of this checkout was.
  execFileSync('chmod', ['-R', 'a+rX,go-w', folder]);
}

function prune(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const file = path.join(folder, entry.name);
    if (entry.isDirectory()) prune(file);
    else if (NEVER_LOADED.test(entry.name)) rmSync(file);
  }
}

async function writeArchive(file: string): Promise<void> {
  const draft = mkdtempSync(path.join(tmpdir(), 'colonnade-release-'));
  try {
    await writeFolder(path.join(draft, 'colonnade'));
    mkdirSync(path.dirname(file), { recursive: true });
    execFileSync('tar', ['-C', draft, '-czf', `${file}.partial`, 'colonnade']);
    renameSync(`${file}.partial`, file);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

try {
  const { help, archive, folder } = parseArgs({
    options: { help: { type: 'boolean' }, archive: { type: 'string' }, folder: { type: 'string' } },
  }).values;
  const target = path.resolve(folder ?? archive ?? path.join(root, ARCHIVE));
  if (!help) await (folder === undefined ? writeArchive(target) : writeFolder(target));
  console.log(help ? USAGE : target);
} catch (thrown) {
  console.error(thrown instanceof StepError ? thrown.report() : (thrown as Error).message);
  process.exitCode = 1;
}
