import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listPackageFilesWithoutDocs } from '../src/release-files.ts';

test('changing the manual does not count as a new release', () => {
  const files = listPackageFilesWithoutDocs();
  for (const file of ['package.json', 'infra/nats/colonnade.conf']) assert.ok(files.includes(file), file);
  assert.deepEqual(
    files.filter((file) => /^docs\/|README|CHANGELOG/u.test(file)),
    [],
  );
});
