// The encrypted copy of the operator's folder, without hosts. handover.soak.test.ts uses real ones.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { parseAllDocuments } from 'yaml';
import { readManifest, writeManifest } from '../../packages/deploy/src/backup/manifest.ts';
import { writeCliAndPrometheusConfigs } from '../../packages/deploy/src/client-configs.ts';
import { buildServiceFiles } from '../../packages/deploy/src/config/services.ts';
import { parseFolderCopy, requireUsableCopy } from '../../packages/deploy/src/folder-copy/store.ts';
import { packTar } from '../../packages/deploy/src/folder-copy/tar.ts';
import { updateFolderCopy } from '../../packages/deploy/src/folder-copy/update.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { adoptProduction, isRehearsal, recordProduction } from '../../packages/deploy/src/rehearsal.ts';
import { getRootKeyId } from '../../packages/deploy/src/root-key/keys.ts';
import { prepareFolders } from './operator-folder.ts';

/** The release is missing, so `apply` and `restore` stop just before they would contact the host. */
const HOSTS = { hosts: ['a.example'], release: 'missing.tar.gz' };
const BEFORE_HOSTS = /missing\.tar\.gz/u;
const KUBERNETES = { kubernetes: 'pillars', image: 'i', url: 'https://pillars.example', size: 'small' };
const CIPHER = 'openssl enc -aes-256-cbc -pbkdf2 -iter 1 -k secret';
const COPY = 'out/a.example/etc/colonnade/operator-folder.tar.age';
const RESTORE = 'backup restore ../backup.tar.age --recovery-key ../key';
const LONG_NAME = `hooks.d/pillar-changed/${'ü'.repeat(60)}`;
const LIST_FILES = `find -L colonnade.yaml secrets files hooks.d -type f ! -name .folder-copy | sort | xargs sha256sum
find -L hooks.d -type f -perm -100`;

const openSite = (t: TestContext, dir: string) =>
  openInstallation(path.join(dir, 'colonnade.yaml'), {
    version: '0',
    signal: t.signal,
    print() {},
    createSecrets: false,
  });

const readCopySecret = (dir: string) =>
  parseAllDocuments(readFileSync(path.join(dir, 'secrets.yaml'), 'utf8'))
    .map((document) => document.toJS())
    .find(({ metadata }) => metadata.name === 'operator-folder');

/** Builds a scheduled backup of the folder `first` with stock tools. Its data is only a placeholder. */
async function prepareBackup(t: TestContext) {
  const folders = await prepareFolders(t);
  const { key, openFolder } = folders;
  const first = openFolder('first');
  const config = { ...HOSTS, url: 'https://pillars.example', backup: { to: [key] } };
  first.writeConfig(config);
  await first.sh(`mkdir -p hooks.d/pillar-changed files/backup ../data; echo '#!/bin/sh' >${LONG_NAME}; chmod +x ${LONG_NAME}
echo credentials >../linked; ln -s ../../../linked files/backup/rclone.conf; head -c 300000 /dev/urandom >../data/estate.db`);
  await first.run('deploy files out --recovery-key ../key');
  const root_key = getRootKeyId(openSite(t, first.dir));
  const metadata = { version: '0', created_at: '2026-01-31T12:00:00.000Z', root_key, streams: [] };
  await writeManifest(path.join(first.dir, '../data'), metadata);
  const pack = (copy: string) =>
    first.sh(
      `cp ${copy} ../data/operator-folder.tar.age; tar -c -C ../data . | age -r ${key} >../backup.tar.age`,
    );
  await pack(COPY);
  return { ...folders, first, config, pack };
}

describe("the copy of the operator's folder", { skip: skipWithoutPrograms('age') }, () => {
  test('setup needs a recovery key once, and again when no proven recipient remains', async (t) => {
    const { key, other, openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    folder.writeConfig({ ...HOSTS, backup: { to: [key] } });
    for (const command of ['deploy files out', 'deploy apply']) {
      await folder.assertRefused(command, /no key in backup\.to has been shown .* --recovery-key/u);
      await folder.assertRefused(
        `${command} --recovery-key ../other`,
        /does not match any key in backup\.to/u,
      );
    }
    assert.equal(await folder.sh('ls -A'), 'colonnade.yaml');
    await folder.run('deploy files out --recovery-key ../key');
    folder.writeConfig({ ...HOSTS, backup: { to: [other, key] } });
    await folder.run('deploy files out');
    await folder.sh(`age -d -i ../other ${COPY} >/dev/null`);
    folder.writeConfig({ ...HOSTS, backup: { to: [other] } });
    await folder.assertRefused('deploy files out', /no key in backup\.to has been shown/u);
    await folder.run('deploy files out --recovery-key ../other');
    await assert.rejects(folder.sh(`age -d -i ../key ${COPY}`), /no identity matched/u);
  });

  test('a backup and its copy of the folder must share a key', async (t) => {
    const { key, other, first, config } = await prepareBackup(t);
    const record = await first.sh('cat out/a.example/etc/colonnade/operator-folder.json');
    const copy = parseFolderCopy(record, Buffer.from('x'));
    const check = (to: string[], root_key?: object) => {
      first.writeConfig({ ...config, root_key, backup: { to } });
      const site = openSite(t, first.dir);
      return () => requireUsableCopy(site, copy, getRootKeyId(site));
    };
    assert.equal(check([other, key])(), copy);
    assert.throws(check([other]), /no single key could restore the backup/u);
    const protect = (recovery: string[]) => ({ recovery, wrap: CIPHER, unwrap: `${CIPHER} -d` });
    assert.equal(check([other, key], protect([key]))(), copy);
    assert.throws(check([other, key], protect([other])), /no single key could restore the backup/u);
  });

  test('a missing or unusable copy is reported with the command that replaces it', async (t) => {
    const { other, first, config } = await prepareBackup(t);
    const record = await first.sh('cat out/a.example/etc/colonnade/operator-folder.json');
    const copy = parseFolderCopy(record, Buffer.from('x'));
    const site = openSite(t, first.dir);
    const id = getRootKeyId(site);
    assert.throws(() => requireUsableCopy(site, undefined, id), /apply"\. .*restore.*--recovery-key FILE$/u);
    assert.throws(() => requireUsableCopy(site, copy, 'newer'), /Run "colonnade deploy apply"$/u);
    for (const [place, command] of [
      [config, /"colonnade deploy apply --recovery-key FILE"/u],
      [KUBERNETES, /"colonnade deploy files DIR --recovery-key FILE", and apply DIR\/secrets\.yaml/u],
    ] as const) {
      first.writeConfig({ ...place, backup: { to: [other] } });
      const printed: string[] = [];
      const unproven = { ...openSite(t, first.dir), print: (text: string) => void printed.push(text) };
      assert.throws(() => requireUsableCopy(unproven, copy, id), command);
      await updateFolderCopy(unproven, 'restored');
      assert.match(printed.join(), command);
    }
  });

  test("a job's command with a syntax error is refused before anything changes", async (t) => {
    const { key, env, openFolder } = await prepareBackup(t);
    const folder = openFolder('second');
    const command = 'touch ran; curl https://chat.example/hook-secret "unclosed';
    const cases: [object, RegExp][] = [
      [{ backup: { to: [key], send: command } }, /^(?!.*hook-secret).*backup\.send is not a valid/su],
      [{ notify: command }, /^(?!.*hook-secret).*notify\.command is not a valid/su],
    ];
    for (const [job, message] of cases) {
      for (const place of [KUBERNETES, HOSTS]) {
        folder.writeConfig({ ...place, ...job });
        await folder.assertRefused('deploy files out --recovery-key ../key', message);
      }
      await folder.assertRefused('deploy apply --recovery-key ../key', message);
      assert.equal(await folder.sh('ls -A'), 'colonnade.yaml');
    }
    folder.writeConfig({ ...HOSTS, notify: 'touch ran' });
    await folder.run('deploy files out');
    await folder.sh('test ! -e ran');
    env.PATH = folder.dir;
    assert.match(
      await folder.run('deploy files out'),
      /warning: cannot check the syntax of notify\.command/u,
    );
  });

  test("a job's command with a syntax error never holds up a restore", async (t) => {
    const folder = (await prepareBackup(t)).openFolder('second');
    folder.writeConfig({ ...HOSTS, notify: 'echo "unclosed' });
    // The restore gets as far as the root key, which this folder lacks.
    const { stderr } = await folder.attempt('backup restore ../data --production');
    assert.match(stderr, /^warning: notify\.command is not a valid.*\n.*root.key/msu);
  });

  test("the syntax check doesn't depend on which shell is sh here", {
    skip: skipWithoutPrograms('bash', 'dash'),
  }, async (t) => {
    const { env, openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    const { PATH } = env;
    const useShell = async (name: string) => {
      await folder.sh(`mkdir ../${name}; ln -s "$(command -v ${name})" ../${name}/sh`);
      env.PATH = `${folder.dir}/../${name}:${PATH}`;
    };
    await useShell('bash');
    folder.writeConfig({ ...HOSTS, notify: '(curl) https://chat.example/hook-secret' });
    await folder.assertRefused('deploy files out', /^(?!.*hook-secret).*notify\.command is not a valid/su);
    await useShell('dash');
    folder.writeConfig({ ...KUBERNETES, notify: 'cat <<<text' });
    await folder.assertRefused('deploy files out', /notify\.command is not a valid/u);
    folder.writeConfig({ ...HOSTS, notify: 'cat <<<text' });
    assert.match(await folder.run('deploy files out'), /warning: notify\.command .*where sh is bash/u);
  });

  test('the proven key must also decrypt a protected root key, whose plain file stays out of the copy', async (t) => {
    const { key, other, openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    const root_key = { recovery: [key], wrap: CIPHER, unwrap: `${CIPHER} -d` };
    folder.writeConfig(HOSTS);
    await folder.run('deploy files out');
    assert.equal(await folder.sh('find . -name "operator-folder*" -o -name .seen -o -name .production'), '');
    folder.writeConfig({ ...HOSTS, root_key, backup: { to: [other] } });
    await folder.assertRefused(
      'deploy files out --recovery-key ../key',
      /needs a key from root_key\.recovery/u,
    );
    folder.writeConfig({ ...HOSTS, root_key, backup: {} });
    await folder.run('deploy files out --recovery-key ../key');
    const names = await folder.sh(`test -e secrets/root-key; age -d -i ../key ${COPY} | tar -t`);
    assert.match(names, /^secrets\/root-key\.age$/mu);
    assert.doesNotMatch(names, /^secrets\/root-key$/mu);
    // Without `root_key`, the plain file is the key again, and `other` can't decrypt the protected one.
    folder.writeConfig({ ...HOSTS, backup: { to: [other] } });
    await folder.run('deploy files out --recovery-key ../other');
    await folder.sh(`age -d -i ../other ${COPY} | tar -xO secrets/root-key | cmp - secrets/root-key`);
  });

  test('in Kubernetes, it is a Secret that changes only with the folder, and fits into an annotation', async (t) => {
    const { key, openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    folder.writeConfig({ ...KUBERNETES, backup: { to: [key] } });
    await folder.run('deploy files out --recovery-key ../key');
    assert.match(
      await folder.run('deploy files again'),
      /could not compare this folder with its encrypted copy/u,
    );
    await folder.sh('diff -r out again; mkdir files; seq 50000 >files/notes');
    await folder.run('deploy files out');
    await folder.sh('diff -r out/gitops again/gitops');
    const { data } = readCopySecret(path.join(folder.dir, 'out'));
    assert.ok(JSON.stringify(data).length < 256 * 1024);
    writeFileSync(path.join(folder.dir, 'copy'), Buffer.from(data['operator-folder.tar.age'], 'base64'));
    await folder.sh('age -d -i ../key -o copy.tar copy; tar -xOf copy.tar files/notes | cmp - files/notes');
    await folder.sh(
      'if grep -rqF "$(cat secrets/root-key)" out/gitops secrets/.folder-copy; then exit 1; fi',
    );
  });

  test('in Kubernetes, going back to a key that another operator has replaced needs that key', async (t) => {
    const { key, other, env, openFolder } = await prepareFolders(t);
    const stale = openFolder('stale');
    const current = openFolder('current');
    const bin = openFolder('bin');
    await bin.sh(`printf '#!/bin/sh\\ncat ${bin.dir}/secret.json' >kubectl; chmod +x kubectl`);
    env.PATH = `${bin.dir}:${env.PATH}`;
    stale.writeConfig({ ...KUBERNETES, backup: { to: [key] } });
    await stale.run('deploy files out --recovery-key ../key');
    await current.sh('cp -a ../stale/secrets .');
    current.writeConfig({ ...KUBERNETES, backup: { to: [other] } });
    await current.run('deploy files out --recovery-key ../other');
    const secret = readCopySecret(path.join(current.dir, 'out'));
    writeFileSync(path.join(bin.dir, 'secret.json'), JSON.stringify(secret));
    await current.run('deploy files out');
    for (const flags of ['', ' --recovery-key ../other'])
      await stale.assertRefused(
        `deploy files again${flags}`,
        /backups are encrypted to age1.*\/current at /u,
      );
    await stale.sh('test ! -e again');
    await stale.run('deploy files again --recovery-key ../key');

    // A key that both folders still share doesn't bring the removed one back.
    current.writeConfig({ ...KUBERNETES, backup: { to: [other, key] } });
    for (const flags of ['', ' --recovery-key ../other'])
      await current.assertRefused(
        `deploy files out${flags}`,
        /backups to age1\w+ again, but that key was removed/u,
      );
    await current.run('deploy files out --recovery-key ../key');
  });

  test('a restore brings the folder back, can be repeated, and overwrites nothing', async (t) => {
    const { first, config, openFolder } = await prepareBackup(t);
    const second = openFolder('second');
    await second.assertRefused(RESTORE, BEFORE_HOSTS);
    assert.equal(await second.sh(LIST_FILES), await first.sh(LIST_FILES));
    assert.equal(await second.sh('find secrets files hooks.d -perm /077; ls -A ../tmp'), '');
    // This is what a kill can leave.
    await second.sh('rm secrets/ca.key; mkdir .hooks.d.new; mv hooks.d .hooks.d.new; rm .hooks.d.new/*/*/*');
    await second.sh('cp secrets/root-key secrets/root-key.0123abcd.new');
    await second.assertRefused(RESTORE, /the folder lacked secrets\/ca\.key[\s\S]*missing\.tar\.gz/u);
    assert.equal(await second.sh(LIST_FILES), await first.sh(LIST_FILES));
    assert.equal(
      await second.sh('LC_ALL=C ls -A | xargs'),
      '.gitignore colonnade.yaml files hooks.d secrets',
    );

    const third = openFolder('third');
    third.writeConfig({ ...config, backup: undefined });
    await third.sh('mkdir hooks.d; cp colonnade.yaml before');
    await third.assertRefused(RESTORE, /kept your own version of colonnade\.yaml[\s\S]*missing\.tar\.gz/u);
    assert.equal(await third.sh('cmp colonnade.yaml before; ls -A hooks.d'), '');
  });

  test('a restore refuses the folder of another installation, and leaves a newer root key alone', async (t) => {
    const { first, config, openFolder } = await prepareBackup(t);
    const second = openFolder('second');
    await second.sh('mkdir secrets; openssl rand -base64 32 >secrets/root-key');
    await second.assertRefused(RESTORE, /has another root key/u);
    assert.equal(await second.sh('find . -type f'), './secrets/root-key');
    const root_key = { recovery: config.backup.to, wrap: CIPHER, unwrap: `${CIPHER} -d` };
    first.writeConfig({ ...config, root_key });
    await first.run('deploy files out --recovery-key ../key --delete-plain-key');
    await first.assertRefused(RESTORE, /kept your own \S+root-key\* files[\s\S]*missing\.tar\.gz/u);
    await first.sh('test ! -e secrets/root-key');
  });

  test('verify tells a wrong key from a damaged file, and a restore then writes nothing', async (t) => {
    const { key, first, pack, openFolder } = await prepareBackup(t);
    const empty = openFolder('empty');
    await empty.run('backup verify ../backup.tar.age --recovery-key ../key');
    await empty.assertRefused('backup verify ../backup.tar.age', /is encrypted: add --recovery-key/u);
    await empty.assertRefused(
      'backup verify ../backup.tar.age --recovery-key ../other',
      /other cannot decrypt/u,
    );
    await empty.sh("sed 's/^/ /' ../key >../indented; sed 's/^/ /' ../other >../wrong");
    await empty.run('backup verify ../backup.tar.age --recovery-key ../indented');
    await empty.assertRefused(
      'backup verify ../backup.tar.age --recovery-key ../wrong',
      /no identity matched/u,
    );
    await empty.assertRefused('backup verify ../typo.tar.age --recovery-key ../key', /there is no file/u);
    await empty.sh('head -c -1 ../backup.tar.age >../cut.tar.age');
    for (const command of ['verify', 'drill', 'restore'])
      await empty.assertRefused(
        `backup ${command} ../cut.tar.age --recovery-key ../key`,
        /cut\.tar\.age is damaged/u,
        7,
      );
    await empty.sh('echo x >>../data/estate.db');
    await pack(COPY);
    for (const command of ['verify', 'drill'])
      await empty.assertRefused(
        `backup ${command} ../backup.tar.age --recovery-key ../key`,
        / \.\.\/backup\.tar\.age is damaged\. Missing or changed: estate\.db/u,
        7,
      );
    const names = ['colonnade.yaml', 'files/../stray'];
    const tar = await packTar(names.map((name) => ({ name, bytes: Buffer.from('x'), isExecutable: false })));
    writeFileSync(path.join(first.dir, 'stray.tar'), tar);
    await first.sh(`age -r ${key} -o stray.age stray.tar`);
    await pack('stray.age');
    await empty.assertRefused(RESTORE, /has unexpected files/u, 7);
    assert.equal(await empty.sh('find . ../tmp -mindepth 1'), '');
  });

  test('other hosts are a rehearsal until --production, and its CLI stays away from production', async (t) => {
    const { first, config, openFolder } = await prepareBackup(t);
    const second = openFolder('second');
    second.writeConfig({ ...config, hosts: ['b.example'] });
    await second.assertRefused(
      RESTORE,
      /this is a rehearsal[\s\S]*production's address pillars\.example \(url\)/u,
    );
    writeCliAndPrometheusConfigs(openSite(t, second.dir));
    assert.match(await second.sh('grep URL cli.env'), /^export COLONNADE_URL=\S*b\.example/u);
    assert.doesNotMatch(await second.sh('cat cli.env'), /pillars\.example/u);
    second.writeConfig({ ...config, hosts: ['b.example'], url: undefined });
    assert.doesNotMatch(await second.run('deploy files out'), /production's address/u);
    const job = path.join(second.dir, 'out/b.example/etc/colonnade/jobs/backup');
    assert.equal(isRehearsal(openSite(t, job)), true);
    assert.doesNotMatch(await second.run('deploy files out --production'), /rehearsal/u);
    assert.doesNotMatch(await second.run('deploy files out'), /rehearsal/u);
    assert.equal(isRehearsal(openSite(t, job)), false);
    first.writeConfig({ ...config, hosts: ['a.example', 'c.example', 'd.example'] });
    assert.equal(isRehearsal(openSite(t, first.dir)), false);
  });

  test('a backup knows where production runs, and a rehearsal gets its setting until it is promoted', async (t) => {
    const { openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    const config = { ...KUBERNETES, tls_rotator: { source_namespaces: ['certs'] } };
    folder.writeConfig(config);
    await folder.run('deploy files out');
    await folder.sh('mkdir ../data');
    await writeManifest(path.join(folder.dir, '../data'), {
      version: '0',
      created_at: new Date().toISOString(),
      root_key: 'other',
      streams: [],
      production: { places: ['the namespace pillars'], addresses: {} },
    });
    assert.doesNotMatch((await folder.attempt('backup restore ../data')).stderr, /rehearsal/u);
    folder.writeConfig({ ...config, kubernetes: 'practice' });
    await folder.assertRefused('backup restore ../data', /this is a rehearsal/u);
    // A restore records this once it goes ahead.
    const site = openSite(t, folder.dir);
    adoptProduction(site, (await readManifest(path.join(folder.dir, '../data'))).production);
    recordProduction(site);
    const inspect = async (flags: string) => {
      await folder.run(`deploy files out${flags}`);
      const start = String(buildServiceFiles(openSite(t, folder.dir), 'hook-runner', '').start);
      return [
        start.includes('REHEARSAL='),
        (await folder.sh('cat out/gitops/*.yaml')).includes('IngressTLS'),
      ];
    };
    assert.deepEqual(await inspect(''), [true, false]);
    assert.deepEqual(await inspect(' --production'), [false, true]);
  });

  test('a restore first says what it will undo, and names the masters whose address changes', async (t) => {
    const { first, config } = await prepareBackup(t);
    const options = { east: 'host: a.example, port: 6380', west: 'host: b.example, port: 6380' };
    for (const [id, address] of Object.entries(options))
      await first.sh(
        `mkdir -p secrets/masters/${id}; echo 'colonnade: {${address}}' >secrets/masters/${id}/options.yaml`,
      );
    // Without the token, the restore doesn't ask the hosts what has changed.
    await first.sh(`rm secrets/admin-token; mkdir secrets/masters/old
echo 'ext_pillar: [{colonnade: {host: a.example, port: 6380}}]' >secrets/masters/old/colonnade.conf`);
    first.writeConfig({ ...config, hosts: ['b.example'] });
    // Without --yes, this stops at the question.
    const { stderr } = await first.attempt('backup restore ../data --replace --production');
    assert.match(
      stderr,
      /backup is [\d,]+ days old \(2026-01-31T12:00:00\.000Z\).*old value.*minions.*--yes/su,
    );
    for (const id of ['east', 'old'])
      assert.match(
        stderr,
        RegExp(`master ${id} .* a\\.example:6380.* b\\.example:6380.*deploy master ${id} --installer`, 'u'),
      );
    assert.doesNotMatch(stderr, /west/u);
    assert.doesNotMatch((await first.attempt('backup restore ../data')).stderr, /east|minions/u);
  });

  test('another namespace is a rehearsal, whose gateway leaves the production address alone', async (t) => {
    const { key, openFolder } = await prepareFolders(t);
    const folder = openFolder('first');
    const outside = { bridge: { address: 'bridge.example', allow: ['10.0.0.0/8'] } };
    const config = { ...KUBERNETES, outside, backup: { to: [key] } };
    folder.writeConfig(config);
    assert.doesNotMatch(await folder.run('deploy files out --recovery-key ../key'), /rehearsal/u);
    folder.writeConfig({ ...config, kubernetes: 'practice' });
    assert.match(
      await folder.run('deploy files practice'),
      /pillars\.example \(url\) and bridge\.example \(outside\.bridge\)\. Without --production, its gateway/u,
    );
    const claimsAddress = async (dir: string) =>
      (await folder.sh(`cat ${dir}/gateway.yaml`)).includes('bridge-outside');
    assert.equal(await claimsAddress('practice'), false);
    const bridge = { ...outside.bridge, address: 'practice.example' };
    folder.writeConfig({ ...config, kubernetes: 'practice', outside: { bridge } });
    await folder.run('deploy files practice');
    assert.equal(await claimsAddress('practice'), true);
    folder.writeConfig(config);
    assert.doesNotMatch(await folder.run('deploy files out'), /rehearsal/u);
    folder.writeConfig({ ...config, kubernetes: 'practice' });
    await folder.run('deploy files practice --production');
    assert.deepEqual([await claimsAddress('out'), await claimsAddress('practice')], [true, true]);
  });
});
