// A checkout with the real bootstrap, but only one dependency and a program of one line.
import { execFile } from 'node:child_process';
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getToolsCacheDir } from '@colonnade/embedded/servers';
import { tempDir } from '@colonnade/test-support/temp';
import workspace from '../../package.json' with { type: 'json' };
import { MIRRORED_PACKAGES } from './company-network.ts';
import { ensureNpm } from './npm-versions.ts';

export type NpmSettings = Record<string, string>;

export type UserSetup = {
  npm?: string;
  env?: NodeJS.ProcessEnv;
  /** Replaces `npm start`. */
  command?: string[];
  project?: NpmSettings;
  user?: NpmSettings;
  global?: NpmSettings;
  /** More files, under `home/` or `project/`. */
  files?: Record<string, string>;
  /** With pnpm in the tools cache, npm has nothing to download. */
  hasPnpm?: boolean;
};

const FILES = {
  'project/package.json': JSON.stringify({
    type: 'module',
    scripts: { start: workspace.scripts.start },
    dependencies: { 'is-number': '7.0.0' },
  }),
  'project/pnpm-workspace.yaml': 'ignoreScripts: true\n',
  'project/pnpm-lock.yaml': `lockfileVersion: '9.0'
settings: {autoInstallPeers: true, excludeLinksFromLockfile: false}
importers:
  .:
    dependencies:
      is-number: {specifier: 7.0.0, version: 7.0.0}
packages:
  is-number@7.0.0:
    resolution: {integrity: ${MIRRORED_PACKAGES.find(({ name }) => name === 'is-number')?.integrity}}
snapshots:
  is-number@7.0.0: {}
`,
  'project/scripts/bundle/main.ts': 'export const count: number = 0;',
  'project/lib/colonnade.cjs': "console.log('started', require('is-number')(1));",
};

function formatNpmrc(settings: NpmSettings = {}): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');
}

/** Runs the first start with an empty home, and none of this machine's settings. */
export async function startFixtureProject(setup: UserSetup): Promise<{ hasFailed: boolean; output: string }> {
  await using dir = await tempDir('first-start');
  const resolvePath = (name: string) => path.join(dir.path, name);
  const files = {
    ...FILES,
    'project/.npmrc': formatNpmrc(setup.project),
    'home/.npmrc': formatNpmrc({ 'update-notifier': 'false', 'fetch-retries': '0', ...setup.user }),
    'etc/npmrc': formatNpmrc(setup.global),
    ...setup.files,
  };
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(resolvePath(name)), { recursive: true });
    await writeFile(resolvePath(name), text);
  }
  for (const name of ['scripts/bootstrap', 'scripts/colonnade.mjs'])
    await cp(path.join(import.meta.dirname, '../..', name), resolvePath(`project/${name}`), {
      recursive: true,
    });
  const pnpm = `${workspace.packageManager.replace('@', '-')}-${process.platform}-${process.arch}`;
  await mkdir(resolvePath('cache'));
  if (setup.hasPnpm)
    await symlink(path.join(getToolsCacheDir(process.env), pnpm), resolvePath(`cache/${pnpm}`));

  const env = {
    PATH: `${await ensureNpm(setup.npm)}:${path.dirname(process.execPath)}:/usr/bin:/bin`,
    HOME: resolvePath('home'),
    // npm looks for its global file under this folder.
    PREFIX: dir.path,
    COLONNADE_CACHE: resolvePath('cache'),
    ...setup.env,
  };
  const [command = '', ...args] = setup.command ?? ['npm', 'start'];
  return await new Promise((resolve) => {
    execFile(command, args, { cwd: resolvePath('project'), env }, (error, stdout, stderr) =>
      resolve({ hasFailed: error !== null, output: stdout + stderr }),
    );
  });
}
