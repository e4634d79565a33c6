import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { createVitalsReader } from './vitals.ts';

test('CAs that share an email address are both reported, while a renewed one is reported once', async () => {
  await using dir = await tempDir('vitals');
  const createCertificate = (name: string, days: number) => {
    const request = `req -x509 -newkey ed25519 -nodes -keyout key -days ${days} -subj /CN=${name}/emailAddress=a@example.com`;
    return execFileSync('openssl', request.split(' '), { cwd: dir.path, encoding: 'utf8', stdio: 'pipe' });
  };
  const file = `${dir.path}/bundle.crt`;
  await writeFile(
    file,
    createCertificate('old', 2) + createCertificate('new', 3650) + createCertificate('new', 1),
  );
  const { certificates = [] } = await createVitalsReader({ certificateFiles: [file] })();
  assert.deepEqual(
    Object.fromEntries(
      certificates.map(({ name, lifetime_ms = 0 }) => [name, Math.round(lifetime_ms / 86_400_000)]),
    ),
    { 'CN=old, emailAddress=a@example.com': 2, 'emailAddress=a@example.com': 3650 },
  );
});
