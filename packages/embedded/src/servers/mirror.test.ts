import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAptSourcesList, pickAptMirror } from './mirror.ts';

test("the distribution's mirror is told apart from vendors' repositories", () => {
  const vendor = 'stable main https://browser.example/';
  assert.equal(pickAptMirror([vendor, '']), undefined);
  const mirror = pickAptMirror([
    vendor,
    'jammy main https://vendor.example/',
    'jammy main http://mirror.example/',
    'jammy-updates main http://mirror.example/',
  ]);
  assert.ok(mirror);
  const source = 'deb [signed-by=/usr/share/keyrings/ubuntu-archive-keyring.gpg] http://mirror.example/';
  assert.equal(
    formatAptSourcesList({ ...mirror, release: 'noble' }),
    `${source} noble main universe\n${source} noble-updates main universe\n`,
  );
});
