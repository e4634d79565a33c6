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
import { trackedFiles } from '../../scripts/checks/tracked-files.ts';
import { makeAuthority } from '../support/certificates.ts';
import { isSoakTest } from '../support/generated-cases.ts';
import { tempDir } from '../support/temp.ts';

const checkout = path.join(import.meta.dirname, '..', '..');
const CONTENT = [
  '.colonnade/cli/colonnade.cjs',
  'LICENSE',
  'README.md',
  'package.json',
  'scripts/colonnade.mjs',
];
const VERSION = /^\d+\.\d+\.\d+\n$/u;

describe('the npm package of the command', { timeout: 900_000 }, () => {
  const owned = new AsyncDisposableStack();
  let dir: string;
  let repository: string;
  let tarball: string;

  const run = async (cwd: string, [command = '', ...args]: readonly string[], more = {}) => {
    // Without what the npm above this test says of its own project.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^npm_(?!config_(?:registry|userconfig)$)/u.test(name),
    );
    const env = {
      ...Object.fromEntries(inherited),
      PATH: `${path.dirname(process.execPath)}${path.delimiter}${process.env.PATH}`,
      npm_config_cache: path.join(dir, 'cache'),
      npm_config_audit: 'false',
      ...more,
    };
    return (await promisify(execFile)(command, args, { cwd, env })).stdout;
  };
  const emptyFolder = (name: string) => mkdirSync(path.join(dir, name), { recursive: true }) ?? '';
  const install = async (name: string, source: string, env = {}) => {
    const folder = emptyFolder(name);
    // Else npm looks for a project in the folders above.
    writeFileSync(path.join(folder, 'package.json'), '{}');
    await run(folder, ['npm', 'install', source], env);
    const installed = path.join(folder, 'node_modules', 'colonnade');
    const files = readdirSync(installed, { recursive: true, withFileTypes: true }).filter((one) =>
      one.isFile(),
    );
    assert.deepEqual(
      files.map((one) => path.relative(installed, path.join(one.parentPath, one.name))).sort(),
      CONTENT,
    );
    const command = path.join(folder, 'node_modules', '.bin', 'colonnade');
    assert.match(await run(folder, [command, 'pillar', 'list', '--help']), /Examples:/u);
    return command;
  };

  before(async () => {
    dir = owned.use(await tempDir('package')).path;
    repository = emptyFolder('colonnade');
    for (const file of await trackedFiles(checkout))
      cpSync(path.join(checkout, file), path.join(repository, file));
    const commit = '-c user.name=test -c user.email=test@example.com commit -qm test';
    for (const line of ['init -q', 'add -A', commit, 'repack -adq'])
      await run(repository, ['git', ...line.split(' ')]);
    // `npm start` keeps its secrets beside the bundle.
    emptyFolder('colonnade/.colonnade/data');
    writeFileSync(path.join(repository, '.colonnade', 'data', 'admin-token'), 'secret');
    await run(repository, ['npm', 'pack']);
    tarball = path.join(repository, readdirSync(repository).find((name) => name.endsWith('.tgz')) ?? '');
  });
  after(() => owned.disposeAsync());

  test('installs from the tarball, and tells an old Node.js which one it needs', async () => {
    const command = await install('tarball', tarball);
    const old = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'20.0.0'})`;
    await assert.rejects(run(dir, [process.execPath, old, command]), {
      code: 2,
      stderr: /needs Node\.js 24/u,
    });
  });

  test('runs with npx, from the tarball and in the checkout', async () => {
    assert.match(await run(emptyFolder('npx'), ['npx', '--yes', `file:${tarball}`, '--version']), VERSION);
    assert.match(await run(repository, ['npx', '.', '--version']), VERSION);
  });

  // npm builds the package in the same way as for git+https.
  if (isSoakTest)
    test('installs from git+file', async () => {
      await install('file', `git+file://${repository}`);
    });

  test('installs from git+https', async () => {
    const authority = await makeAuthority(dir, 'ca');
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
    await install('https', `git+https://127.0.0.1:${port}/colonnade.git`, {
      GIT_SSL_CAINFO: authority.certFile,
    });
  });
});
