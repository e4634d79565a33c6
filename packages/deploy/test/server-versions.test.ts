// Tests which version of a server an upgrade chooses. Scripts replace ssh and Docker.
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { parse } from 'yaml';
import { assertPulledNatsCanLoad } from '../src/backup/nats-version.ts';
import { pullImages } from '../src/hosts/images.ts';
import { inspectHost } from '../src/hosts/requirements.ts';
import { openInstallation } from '../src/installation.ts';
import { SERVER_PROGRAMS } from '../src/parts.ts';
import { createComposeRuntime } from '../src/runtimes/compose.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const PIN = SERVER_PROGRAMS.redis.image;
const COMPOSE = { hosts: ['127.0.0.1'], image: 'colonnade:1' };
const KUBERNETES = { kubernetes: 'c', image: 'colonnade:1', url: 'https://c.example', size: 'small' };

function openSite(t: TestContext, dir: string, config: object) {
  const file = path.join(dir, 'colonnade.yaml');
  writePrivateFile(file, JSON.stringify(config));
  const messages: string[] = [];
  const print = (text: string): void => void messages.push(text);
  return {
    site: openInstallation(file, { version: '1', signal: t.signal, print, createSecrets: true }),
    messages,
  };
}

type Host = {
  image: string;
  version?: string;
  hasTagMoved?: boolean;
  isRemoved?: boolean;
  isOffline?: boolean;
};

/** Returns the image that a host's Redis gets, and the messages about it. */
async function upgradeRedis(t: TestContext, host: Host, images = {}) {
  await using dir = await tempDir('versions');
  const ssh = `#!/bin/sh
case "$*" in
  *'cat /etc/colonnade/compose.yaml'*) echo 'services: {redis: {image: "${host.image}"}}' ;;
  *service=redis*) echo ${host.isRemoved ? '' : `${host.image} sha256:aa`} ;;
  *'docker run'*) ${host.version ? `echo Redis server v=${host.version} malloc=jemalloc-5.3.0` : ':'} ;;
  *pull*${PIN}*) exit ${host.isOffline ? 1 : 0} ;;
  *'image inspect --format'*) echo sha256:${host.hasTagMoved ? 'bb' : 'aa'} ;;
  *'image ls'*) echo redis:7.4.1; echo ${host.image} ;;
esac`;
  writePrivateFile(path.join(dir.path, 'ssh'), ssh, 0o700);
  const { PATH } = process.env;
  using restore = new DisposableStack();
  restore.defer(() => void Object.assign(process.env, { PATH }));
  process.env.PATH = dir.path;
  const { site, messages } = openSite(t, dir.path, { ...COMPOSE, images });
  await inspectHost(site, '127.0.0.1');
  await pullImages(site, '127.0.0.1');
  const [text] = Object.values(createComposeRuntime(site, '127.0.0.1').files({ part: 'redis' }, '/'));
  return { image: parse(String(text)).services.redis.image, messages: messages.join('\n') };
}

test('a Compose host keeps a server that is newer than the default', async (t) => {
  const floating = { image: 'redis:7.4', version: '7.4.100' };
  const { image, messages } = await upgradeRedis(t, floating);
  assert.equal(image, 'redis:7.4');
  assert.match(messages, /redis stays at 7\.4\.100 \(redis:7\.4\).*images\.redis/u);
  for (const [host, expected] of [
    [{ image: 'mirror.example:5000/redis:7.4.100' }, 'mirror.example:5000/redis:7.4.100'],
    [{ ...floating, isRemoved: true }, 'redis:7.4'],
    [{ ...floating, hasTagMoved: true }, 'sha256:aa'],
    [{ ...floating, image: 'sha256:aa' }, 'sha256:aa'],
  ] as const)
    assert.equal((await upgradeRedis(t, host)).image, expected);
});

test('it follows the default from an older version or another product, and obeys a named image', async (t) => {
  for (const host of [
    { image: 'redis:7.4', version: '7.4.9' },
    { image: PIN },
    { image: 'valkey/valkey:9.0.1' },
  ])
    assert.deepEqual(await upgradeRedis(t, host), { image: PIN, messages: '' });
  const named = await upgradeRedis(t, { image: 'redis:7.4.100' }, { redis: 'redis:7.4.2' });
  assert.deepEqual(named, { image: 'redis:7.4.2', messages: '' });
});

test('it says which image it will use if the installed version is unknown', async (t) => {
  const { image, messages } = await upgradeRedis(t, { image: 'redis:7.4' });
  assert.equal(image, PIN);
  assert.match(messages, new RegExp(`could not read .*redis:7\\.4\\b.* will use ${PIN}`, 'u'));
});

test('a stopped server does not fall back to an older image when a pull fails', async (t) => {
  assert.equal((await upgradeRedis(t, { image: 'redis:7.4.9', isOffline: true })).image, 'redis:7.4.9');
});

for (const [runtime, config, file] of [
  ['Kubernetes', KUBERNETES, 'gitops/redis.yaml'],
  ['Compose', COMPOSE, '127.0.0.1/etc/colonnade/compose.yaml'],
] as const)
  test(`the files for ${runtime} keep a newer image, and name a default that may change a server`, {
    skip: skipWithoutPrograms('openssl'),
  }, async (t) => {
    await using dir = await tempDir('versions');
    const out = path.join(dir.path, 'out');
    const write = (redis?: string) => {
      const { site, messages } = openSite(t, dir.path, { ...config, images: { redis } });
      writeDeploymentFiles(site, out);
      return messages.filter((message) => !message.includes('back themselves up')).join('\n');
    };
    const readImage = () => /image: "?(redis:[\d.]+)/u.exec(readFileSync(path.join(out, file), 'utf8'))?.[1];
    assert.doesNotMatch(write('redis:7.4.100'), /These files use/u);
    assert.match(write(), /^redis stays at 7\.4\.100 \(redis:7\.4\.100\)/u);
    assert.equal(readImage(), 'redis:7.4.100');
    assert.deepEqual([write('redis:7.4'), readImage()], ['', 'redis:7.4']);
    assert.match(write(), new RegExp(`^These files use ${PIN}\\. `, 'u'));
    assert.deepEqual([write(), readImage()], ['', PIN]);
    rmSync(out, { recursive: true });
    assert.match(write(), new RegExp(`^These files use nats:.*${PIN}`, 'u'));
  });

test("a restore asks a nats image whose tag doesn't show its version", async (t) => {
  await using dir = await tempDir('versions');
  const ssh = `#!/bin/sh\ncase "$*" in *'docker run'*nats:latest*) echo nats-server: v2.14.11 ;; esac`;
  writePrivateFile(path.join(dir.path, 'ssh'), ssh, 0o700);
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env.PATH = dir.path;
  const { site } = openSite(t, dir.path, { ...COMPOSE, images: { nats: 'nats:latest' } });
  await assert.rejects(
    assertPulledNatsCanLoad(site, '2.15'),
    /nothing was changed.*latest on .* is 2\.14\.11/u,
  );
  await assertPulledNatsCanLoad(site, '2.14');
});
