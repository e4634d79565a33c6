import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { getToolsCacheDir } from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { listPackageFiles } from '../../packages/deploy/src/release-files.ts';
import { getBundlePath, PROGRAMS, type ProgramName } from '../../packages/service-kit/src/programs.ts';
import { listTrackedFiles } from '../../scripts/checks/tracked-files.ts';
import { readSaltLoader, renderPackedSaltPillar } from '../../scripts/salt-pillar.ts';
import { ensureNpm, NPM_VERSIONS } from '../bootstrap/npm-versions.ts';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import { checkPackedSaltModule } from './packed-salt-module.ts';
import { startAsUser } from './start-as-user.ts';
import { followTutorial } from './tutorial.ts';

const checkout = path.join(import.meta.dirname, '..', '..');
/** A bundle contains the paths of its sources, so its hash can differ between checkouts. */
const stripHash = (file: string) => file.replace(/\.[0-9a-f]{12}\.js$/u, '.js');
const SALT_PILLAR = 'infra/salt/colonnade_salt/pillar/colonnade.py';
const VERSION = /^\d+\.\d+\.\d+\n$/u;

function readDocumentedGitFlags(): string[] {
  const page = readFileSync(path.join(checkout, 'docs/pillars/command-line.md'), 'utf8');
  return /^npm install .*git\+https/mu.exec(page)?.[0].match(/--\S+/gu) ?? [];
}

const saltSkipReason = await findSaltSkipReason();

describe('the npm package', { timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let dir: string;
  let repository: string;
  let tarball: string;

  const buildEnv = () => {
    // Drop the variables that the parent npm sets for its own project.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^npm_(?!config_(?:registry|userconfig)$)/u.test(name),
    );
    return {
      ...Object.fromEntries(inherited),
      PATH: `${path.dirname(process.execPath)}${path.delimiter}${process.env.PATH}`,
      npm_config_cache: path.join(dir, 'cache'),
      npm_config_audit: 'false',
      npm_config_progress: 'false',
      COLONNADE_CACHE: getToolsCacheDir(process.env),
    };
  };
  const run = async (cwd: string, [command = '', ...args]: readonly string[], extraEnv = {}) =>
    (await promisify(execFile)(command, args, { cwd, env: { ...buildEnv(), ...extraEnv } })).stdout;
  const createFolder = (name: string) => mkdirSync(path.join(dir, name), { recursive: true }) ?? '';
  const install = async (name: string, source: string, env = {}, flags: string[] = []) => {
    const folder = createFolder(name);
    // Without a package.json, npm looks for a project in the parent folders.
    writeFileSync(path.join(folder, 'package.json'), '{}');
    await run(folder, ['npm', 'install', ...flags, source], env);
    const installed = path.join(folder, 'node_modules', 'colonnade');
    const files = readdirSync(installed, { recursive: true, withFileTypes: true }).filter((entry) =>
      entry.isFile(),
    );
    assert.deepEqual(
      files
        .map((entry) => stripHash(path.relative(installed, path.join(entry.parentPath, entry.name))))
        .sort(),
      listPackageFiles().map(stripHash).sort(),
    );
    const saltPillar = readFileSync(path.join(installed, SALT_PILLAR), 'utf8');
    assert.ok(saltPillar === renderPackedSaltPillar(), `${SALT_PILLAR} lacks its copy of the library`);
    const command = path.join(folder, 'node_modules', '.bin', 'colonnade');
    assert.match(await run(folder, [command, 'pillar', 'list', '--help']), /Examples:/u);
    assert.match(
      await run(folder, ['npx', 'colonnade', 'start', '--once']),
      /received it over Redis.*\n {4}overrode {2}base\n/su,
    );
    return command;
  };

  before(async () => {
    dir = resources.use(await tempDir('package')).path;
    repository = createFolder('colonnade');
    for (const file of await listTrackedFiles(checkout))
      cpSync(path.join(checkout, file), path.join(repository, file));
    const commit = '-c user.name=test -c user.email=test@example.com commit -qm test';
    for (const line of ['init -q', 'add -A', commit, 'repack -adq'])
      await run(repository, ['git', ...line.split(' ')]);
    // `npm start` keeps its secrets next to the bundle.
    createFolder('colonnade/.colonnade/data');
    writeFileSync(path.join(repository, '.colonnade', 'data', 'admin-token'), 'secret');
    // Packing builds the bundles with the same script as an installation from git.
    await run(repository, ['npm', 'pack']);
    tarball = path.join(repository, readdirSync(repository).find((name) => name.endsWith('.tgz')) ?? '');
  });
  after(() => resources.disposeAsync());

  test('packing leaves the Salt module of the checkout as it was', () => {
    assert.equal(readFileSync(path.join(repository, SALT_PILLAR), 'utf8'), readSaltLoader());
  });

  test('installs from the tarball, with the console and the API documentation', async () => {
    const command = await install('tarball', tarball);
    await using installation = await startAsUser(command, path.join(dir, 'tarball'), ['--empty']);
    assert.match(await (await fetch(`${installation.url}/console/main.js`)).text(), /colonnade/iu);
    assert.equal((await fetch(`${installation.url}/docs`)).status, 200);
  });

  test(
    'Salt loads its module as single files, while its installer leaves the copy out',
    { skip: saltSkipReason },
    () =>
      checkPackedSaltModule(
        path.join(dir, 'tarball', 'node_modules', '.bin', 'colonnade'),
        createFolder('salt'),
      ),
  );

  test('the tutorial leads from an empty folder to a file on a real minion', async () => {
    cpSync(tarball, path.join(dir, path.basename(tarball)));
    await followTutorial(createFolder('try'), { ...buildEnv(), LANG: 'C.UTF-8' });
  });

  test('finds Node.js 26 on the PATH when it appears to be running on an older version', async () => {
    const command = path.join(dir, 'tarball', 'node_modules', '.bin', 'colonnade');
    // An older Node.js also has another path. Otherwise the CLI would run in this process, and refuse its version.
    const fakeOldNode = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'20.0.0'});Object.defineProperty(process,'version',{value:'v20.0.0'});process.execPath='/old/node'`;
    assert.match(await run(dir, [process.execPath, fakeOldNode, command, '--version']), VERSION);
  });

  test('every service loads without the checkout, and lacks only its settings', async () => {
    for (const name of Object.keys(PROGRAMS).filter((candidate) =>
      PROGRAMS[candidate as ProgramName].startsWith('services/'),
    )) {
      const program = path.join(
        dir,
        'tarball',
        'node_modules',
        'colonnade',
        getBundlePath(name as ProgramName),
      );
      const tracing = { OTEL_TRACES_EXPORTER: 'console' };
      await assert.rejects(run(dir, [process.execPath, program], tracing), { code: 78 }, name);
    }
  });

  test('runs with npx, from the tarball and in the checkout', async () => {
    assert.match(await run(createFolder('npx'), ['npx', '--yes', `file:${tarball}`, '--version']), VERSION);
    assert.match(await run(repository, ['npx', '.', '--version']), VERSION);
    assert.equal(await run(repository, ['git', 'clean', '-ndx', 'docs']), '');
  });

  // npm builds the package in the same way as for git+https.
  for (const npm of NPM_VERSIONS)
    soakTest(`installs from git+file with npm ${npm}`, async () => {
      const env = { PATH: `${await ensureNpm(npm)}${path.delimiter}${buildEnv().PATH}` };
      await install(`file-${npm}`, `git+file://${repository}`, env, readDocumentedGitFlags());
    });

  soakTest('installs from git+https', async () => {
    const authority = await createTestAuthority(dir, 'ca');
    const { certFile, keyFile } = await authority.issue('git');
    await using server = https.createServer(
      { cert: readFileSync(certFile), key: readFileSync(keyFile) },
      (request, response) => {
        const { pathname } = new URL(request.url ?? '', 'https://localhost');
        void readFile(path.join(repository, '.git', pathname.replace('/colonnade.git', ''))).then(
          (bytes) => response.end(bytes),
          () => response.writeHead(404).end(),
        );
      },
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const env = { GIT_SSL_CAINFO: authority.certFile };
    await install('https', `git+https://127.0.0.1:${port}/colonnade.git`, env, readDocumentedGitFlags());
  });
});
