// Follows docs/operate/routine.md#replace-the-ca with the files that `deploy` gives to servers and masters.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { requirePreviousCaStepApplied } from '../src/ca-rotation.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { REDIS_SENTINEL_SERVICE_NAME } from '../src/config/redis.ts';
import { extractCredentials } from '../src/credentials.ts';
import { openInstallation } from '../src/installation.ts';
import { listMastersRejectingNewCertificates } from '../src/master-trust.ts';
import type { FileMap } from '../src/text.ts';
import { listUnmonitoredCertificates } from '../src/unmonitored-certificates.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const skip = skipWithoutPrograms('openssl');
const host = 'a.example';

async function install(t: TestContext) {
  const dir = await tempDir('replace-ca');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, `hosts: [${host}, b.example, c.example]`);
  const site = openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  const deploy = (part: 'redis' | 'nats', ...renewed: string[]) => {
    writeDeploymentFiles(site, path.join(dir.path, 'out'), renewed);
    return buildInstanceFiles(site, { part, host });
  };
  return { site, deploy };
}

async function performHandshake(files: FileMap, name: string, client: tls.ConnectionOptions): Promise<void> {
  const pair = { cert: files[`${name}.crt`], key: files[`${name}.key`] };
  await using server = tls.createServer(pair, (socket) => socket.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(tls.connect({ ...client, host: '127.0.0.1', port }).resume(), 'close');
}

test('a master can verify Redis after every step, and the old CA is gone at the end', { skip }, async (t) => {
  const { site, deploy } = await install(t);
  const connect = (redis: FileMap, ca: string | undefined) =>
    performHandshake(redis, 'tls', { ca, servername: REDIS_SENTINEL_SERVICE_NAME });
  const old = deploy('redis');
  site.secrets.put('masters/east/users.acl', 'user master-east');

  const trusting = deploy('redis', 'ca.key');
  await connect(trusting, old['ca.crt']);
  await connect(trusting, trusting['ca.crt']);
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['ca.crt']), ['east']);
  site.secrets.put('masters/east/ca.crt', site.secrets.get('ca.crt'));
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['ca.crt']), []);

  const reissued = deploy('redis', 'ca.crt');
  await connect(reissued, trusting['ca.crt']);
  await assert.rejects(connect(reissued, old['ca.crt']));
  const continueFrom = (onHost: FileMap) =>
    requirePreviousCaStepApplied(
      site.secrets,
      ['ca.crt'],
      extractCredentials({ part: 'redis', host }, onHost),
    );
  assert.throws(() => continueFrom(trusting), /without --renew first/u);
  continueFrom(reissued);

  const finished = deploy('redis', 'ca.crt');
  await connect(finished, trusting['ca.crt']);
  assert.equal(finished['ca.crt'], String(new X509Certificate(trusting['ca.crt'] ?? '')));
  assert.throws(() => deploy('redis', 'ca.crt'), /renew ca\.key instead/u);
});

test('servers one step apart trust each other, and health sees the old CA until it is gone', {
  skip,
}, async (t) => {
  const { site, deploy } = await install(t);
  let before = deploy('nats');
  const watched: number[] = [];
  for (const renewed of ['routes-ca.key', 'routes-ca.crt', 'routes-ca.crt']) {
    const after = deploy('nats', renewed);
    await performHandshake(before, 'route', { ca: after['routes-ca.crt'], servername: host });
    await performHandshake(after, 'route', { ca: before['routes-ca.crt'], servername: host });
    assert.equal(after['tls.crt'], before['tls.crt']);
    watched.push(listUnmonitoredCertificates(site).filter(({ name }) => name === 'routes-ca').length);
    before = after;
  }
  assert.deepEqual(watched, [2, 2, 1]);
});
