// Checks the output of `npm run release` as someone who downloaded it would.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, copyFileSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { Spec, Validation } from '@cyclonedx/cyclonedx-library';
import manifest from '../../package.json' with { type: 'json' };
import { readRelease } from '../../packages/deploy/src/hosts/release.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { renderPackedSaltPillar } from '../../scripts/salt-pillar.ts';

const checkout = path.join(import.meta.dirname, '..', '..');
const dir = await tempDir('release');
after(() => dir[Symbol.asyncDispose]());
const resolvePath = (name: string) => path.join(dir.path, name);
const read = (name: string) => readFileSync(resolvePath(name), 'utf8');
/** The bundler wraps long lines, even inside a string. */
const readUnwrapped = (name: string) => read(name).replaceAll('\\\n', '');
const run = (command: string, ...args: string[]) => String(execFileSync(command, args, { cwd: dir.path }));

before(() => {
  run(process.execPath, path.join(checkout, 'scripts', 'release.ts'), '--archive', 'r.tar.gz');
  run('tar', '-xzf', 'r.tar.gz', 'colonnade/lib');
});

test('sha256sum accepts the archive and its SBOM', () => {
  assert.match(run('sha256sum', '-c', 'SHA256SUMS'), /^r\.tar\.gz: \S+\nr\.cdx\.json: \S+\n$/u);
  assert.equal(read('r.cdx.json'), read('colonnade/lib/bom.cdx.json'));
});

test('the external pillar works as a single file, as in the npm package', () => {
  const source = run('tar', '-xzOf', 'r.tar.gz', 'colonnade/infra/salt/colonnade_salt/pillar/colonnade.py');
  assert.ok(source === renderPackedSaltPillar(), 'it lacks its copy of the library');
});

test('the SBOM is valid CycloneDX', async () => {
  const validator = new Validation.JsonStrictValidator(Spec.Version.v1dot6);
  assert.equal(await validator.validate(read('r.cdx.json')), null);
});

test("the SBOM lists every bundled package, including the console's, and no build tools", () => {
  const { components } = JSON.parse(read('r.cdx.json')) as {
    components: { name: string; version: string }[];
  };
  const listedPackages = new Set(components.map(({ name, version }) => `${name}@${version}`));
  // A bundle keeps the path of each module that it wraps, and pnpm's folder names include the version.
  const bundledPackages = globSync('colonnade/lib/*.js', { cwd: dir.path }).flatMap((file) =>
    Array.from(
      readUnwrapped(file).matchAll(/node_modules\/\.pnpm\/(@?[^@/]+@[^_/]+)[^/]*\/node_modules/gu),
      ([, packageId]) => String(packageId).replace('+', '/'),
    ),
  );
  assert.ok(new Set(bundledPackages).size > 50);
  assert.deepEqual([...new Set(bundledPackages).difference(listedPackages)], []);
  const names = new Set(components.map(({ name }) => name));
  for (const name of ['@hpke/core', 'mongodb', 'preact', '@fontsource/atkinson-hyperlegible-mono'])
    assert.ok(names.has(name), name);
  for (const name of ['esbuild', 'typescript', 'fast-check']) assert.ok(!names.has(name), name);
});

test('deploy refuses an archive that differs from its checksum, and warns of one that is not listed', async (t) => {
  const messages: string[] = [];
  const open = (release: string) => {
    writeFileSync(resolvePath('colonnade.yaml'), `hosts: [a.example]\nrelease: ${release}`);
    const print = (text: string) => void messages.push(text);
    const caller = { version: manifest.version, signal: t.signal, print, createSecrets: false };
    return readRelease(openInstallation(resolvePath('colonnade.yaml'), caller));
  };
  await open('r.tar.gz');
  assert.deepEqual(messages, []);
  copyFileSync(resolvePath('r.tar.gz'), resolvePath('other.tar.gz'));
  await open('other.tar.gz');
  assert.match(messages.join(), /does not list other\.tar\.gz/u);
  appendFileSync(resolvePath('SHA256SUMS'), `${'0'.repeat(64)} *other.tar.gz\n`);
  await assert.rejects(open('other.tar.gz'), {
    code: 'misconfigured',
    message: /does not match its checksum/u,
  });
});

// These schemas take a fifth of the startup time. A package that imports them pulls them into every bundle, unless it
// declares `"sideEffects": false`.
test('only the CLI and pillar-api include the schemas of all HTTP operations', () => {
  const programs = globSync('colonnade/lib/*.js', { cwd: dir.path })
    .filter((file) => readUnwrapped(file).includes('POST /pillars/list'))
    .map((file) => path.basename(file).split('.')[0]);
  assert.deepEqual(programs.sort(), ['colonnade', 'pillar-api']);
});

soakTest('--runtimes adds Node.js and nats-server for both architectures', async () => {
  const script = path.join(checkout, 'scripts', 'release.ts');
  run(process.execPath, script, '--archive', 'all/r.tar.gz', '--runtimes');
  const checksumOutput = run('sh', '-ec', 'cd all; sha256sum -c SHA256SUMS');
  const sbom = read('all/r.cdx.json');
  assert.equal(await new Validation.JsonStrictValidator(Spec.Version.v1dot6).validate(sbom), null);
  for (const [arch, elfMachine] of Object.entries({ x64: 62, arm64: 183 })) {
    const archive = `colonnade-runtime-${manifest.version}-linux-${arch}.tar.gz`;
    assert.ok(checksumOutput.includes(archive) && sbom.includes(archive), archive);
    run('sh', '-ec', `mkdir ${arch}; tar -xzf all/${archive} -C ${arch}`);
    for (const name of ['node', 'nats-server']) {
      const [folder] = globSync(`${arch}/${name}-*`, { cwd: dir.path });
      const program = readFileSync(resolvePath(`${folder}/bin/${name}`));
      assert.deepEqual([program.toString('latin1', 1, 4), program.readUInt16LE(18)], ['ELF', elfMachine]);
      assert.match(read(`${folder}/LICENSE`), /license/iu);
    }
  }
});
