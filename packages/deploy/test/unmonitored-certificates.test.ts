import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { buildInstanceFiles } from '../src/config/files.ts';
import { openInstallation } from '../src/installation.ts';
import { listUnmonitoredCertificates } from '../src/unmonitored-certificates.ts';

const skip = skipWithoutPrograms('openssl');

test('reports the certificates of proxies, routes and Redis to health, under their issued names', {
  skip,
}, async () => {
  await using dir = await tempDir('unseen');
  const file = path.join(dir.path, 'colonnade.yaml');
  await writeFile(file, 'hosts: [a, b, c]\nrelease: r.tar.gz\nexchange: true\n');
  const { signal } = new AbortController();
  const site = openInstallation(file, { version: '0', signal, print() {}, createSecrets: true });
  for (const part of ['proxy', 'redis', 'nats', 'exchange'] as const)
    buildInstanceFiles(site, { part, host: 'a' });
  assert.deepEqual(
    listUnmonitoredCertificates(site).map(({ name, is_ca }) => `${name}${is_ca ? ' (CA)' : ''}`),
    ['proxy-a', 'redis-a', 'routes-ca (CA)', 'route-a', 'exchange-routes-ca (CA)', 'exchange-route-a'],
  );
});
