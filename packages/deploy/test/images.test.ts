// Tests which images a Compose host uses when its registry is unreachable. A script replaces ssh and Docker.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { installProgramsOrPullImages } from '../src/hosts/prepare.ts';
import { openInstallation } from '../src/installation.ts';
import { SERVER_PROGRAMS } from '../src/parts.ts';
import { createComposeRuntime } from '../src/runtimes/compose.ts';

/** Returns the warnings and the Compose file of a host that has these images, and cannot pull Redis. */
async function prepare(t: TestContext, localImages: string, extraConfig = ''): Promise<string> {
  await using dir = await tempDir('images');
  const ssh = `#!/bin/sh
case "$*" in
  *pull*redis*) echo 'no route to the registry' >&2; exit 1 ;;
  *'image ls'*) printf '%s\\n' ${localImages} ;;
esac`;
  writeFileSync(path.join(dir.path, 'ssh'), ssh, { mode: 0o755 });
  const { PATH } = process.env;
  using restore = new DisposableStack();
  restore.defer(() => void Object.assign(process.env, { PATH }));
  process.env.PATH = dir.path;
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, `hosts: [127.0.0.1]\nimage: colonnade:1\n${extraConfig}`);
  const messages: string[] = [];
  const print = (text: string): void => void messages.push(text);
  const site = openInstallation(file, { version: '1', signal: t.signal, print, createSecrets: true });
  const host = String(site.hosts[0]);
  site.facts.set(host, { redisVersion: '', addresses: new Map() });
  await installProgramsOrPullImages(site, { folder: '/' });
  return [...messages, ...Object.values(createComposeRuntime(site, host).files({ part: 'redis' }, '/'))].join(
    '\n',
  );
}

test('a host that cannot pull a patch release keeps the one that it has', async (t) => {
  const result = await prepare(t, 'redis:8.0.1 redis:7.4 redis:7.4.1');
  assert.match(result, /^warning: .*no route to the registry.* keeps redis:7\.4,/u);
  assert.match(result, /image: "?redis:7\.4"?$/mu);
  assert.match(result, /image: "?haproxy:\d+\.\d+\.\d+"?$/mu);
});

test('the default MongoDB starts on kernel 7.0.14 and later, as the kernel warning says', () => {
  const version = SERVER_PROGRAMS.mongodb.image.replace('mongo:', '');
  assert.ok(version.localeCompare('8.0.30', 'en', { numeric: true }) >= 0, version);
});

test('it never falls back to another minor version, or from an image that the operator chose', async (t) => {
  await assert.rejects(prepare(t, 'redis:7.2.9 redis:7 redis:8.0'), /nothing was changed/u);
  await assert.rejects(prepare(t, 'redis:7.4', 'images: {redis: "redis:7.4.2"}'), /nothing was changed/u);
});
