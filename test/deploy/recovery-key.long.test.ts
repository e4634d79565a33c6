// The mistakes that people make with a recovery key.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { prepareFolders } from './operator-folder.ts';

const CIPHER = 'openssl enc -aes-256-cbc -pbkdf2 -iter 1 -k secret';

async function prepare(t: TestContext) {
  const { key, env, openFolder } = await prepareFolders(t);
  const folder = openFolder('first');
  const text = readFileSync(path.join(folder.dir, '../key'), 'utf8');
  const [identity = '', secret = ''] = /AGE-SECRET-KEY-1(\w+)/u.exec(text) ?? [];
  // `backup` and `root_key` each decrypt in their own way.
  const configs = [
    { hosts: ['a.example'], backup: { to: [key] } },
    { hosts: ['a.example'], root_key: { recovery: [key], wrap: CIPHER, unwrap: `${CIPHER} -d` } },
  ];
  async function assertRefusedQuietly(args: string[], message: RegExp, PATH = env.PATH): Promise<void> {
    const { code, stdout, stderr } = await runInProcess(args, { env: { ...env, PATH }, cwd: folder.dir });
    assert.doesNotMatch(stdout + stderr, new RegExp(secret.slice(0, 20), 'iu'));
    assert.match(stderr, message);
    assert.equal(code, 2);
  }
  return { env, openFolder, folder, text, identity, secret, configs, assertRefusedQuietly };
}

describe('a recovery key', { skip: skipWithoutPrograms('age') }, () => {
  test('is never printed if it is given in place of its file', async (t) => {
    const { folder, text, identity, configs, assertRefusedQuietly } = await prepare(t);
    folder.writeConfig({ ...configs[0], release: 'missing.tar.gz' });
    await folder.sh('touch b.tar.age');
    const commands = [
      ...['apply', 'files out', 'login', 'recover', 'recover b.tar.age'].map((words) => `deploy ${words}`),
      ...['drill', 'verify', 'restore'].map((word) => `backup ${word} b.tar.age`),
    ];
    for (const command of commands)
      for (const value of [identity, identity.toLowerCase(), text])
        await assertRefusedQuietly([...command.split(' '), '--recovery-key', value], /takes a file/u);
    assert.equal(await folder.sh('ls -A | xargs'), 'b.tar.age colonnade.yaml');
  });

  test('is never printed if it is pasted anywhere else', async (t) => {
    const { folder, identity, assertRefusedQuietly } = await prepare(t);
    for (const json of [[], ['--json']]) {
      await assertRefusedQuietly(['backup', 'verify', identity, ...json], /is not a complete backup/u);
      await assertRefusedQuietly(['deploy', 'apply', identity.toLowerCase(), ...json], /\S/u);
    }
    for (const backup of [
      `{to: [${identity}]}`,
      `{to: ${identity}}`,
      `{to: a, ${identity}}`,
      `*${identity}`,
    ]) {
      writeFileSync(path.join(folder.dir, 'colonnade.yaml'), `hosts: [a.example]\nbackup: ${backup}\n`);
      await assertRefusedQuietly(['deploy', 'files', 'out'], /colonnade\.yaml/u);
    }
  });

  test('is not mistaken for an ordinary name', async (t) => {
    const { folder, configs, assertRefusedQuietly } = await prepare(t);
    folder.writeConfig({ ...configs[0] });
    for (const name of [
      'storage-secret-key-for-the-production-cluster',
      'age-plugin-yubikey-identity-of-ops',
    ])
      await assertRefusedQuietly(
        ['deploy', 'files', 'out', '--recovery-key', name],
        new RegExp(`no file ${name}`, 'u'),
      );
  });

  test('is never printed if age quotes a line of its file', async (t) => {
    const { env, folder, secret, configs, assertRefusedQuietly } = await prepare(t);
    await folder.sh(`mkdir ../bin; echo ${secret} >../cut; cat >../bin/age <<END
#!/bin/sh
[ "\\$1" = --decrypt ] || exec $(command -v age) "\\$@"
echo 'age: error: reading "cut": error at line 1: unknown identity type: "${secret}"' >&2; exit 1
END
chmod +x ../bin/age`);
    for (const config of configs)
      for (const PATH of [`${folder.dir}/../bin:${env.PATH}`, env.PATH]) {
        folder.writeConfig(config);
        const args = ['deploy', 'files', 'out', '--recovery-key', '../cut'];
        await assertRefusedQuietly(args, /cut .*line 1 is not a private key/u, PATH);
      }
  });

  test('works however an editor saved it', async (t) => {
    const { openFolder, text, configs } = await prepare(t);
    const windowsText = `\ufeff# C:\\config\\new\n${text}`.replaceAll('\n', '\r\n');
    const variants = [
      windowsText,
      Buffer.from(windowsText, 'utf16le'),
      Buffer.from(windowsText, 'utf16le').swap16(),
      ` \n${text.replaceAll(/^.+/gmu, '\t $& \u00a0')}`,
    ];
    for (const [index, content] of variants.entries())
      for (const config of configs) {
        const folder = openFolder(`${index}-${Object.keys(config)[1]}`);
        folder.writeConfig(config);
        writeFileSync(path.join(folder.dir, 'age-secret-key-1.txt'), content);
        await folder.run('deploy files out --recovery-key age-secret-key-1.txt');
      }
  });
});
