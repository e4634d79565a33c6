import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { buildMasterAclRules } from '@colonnade/contracts';
import { buildRedisAclLines } from '../src/config/redis.ts';
import { sha256 } from '../src/text.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';
import { openLocalSite } from './local-pods.ts';

const CURRENT = 'c'.repeat(43);
const OLD = 'o'.repeat(43);

/** Two masters that each have a current and an old password. */
async function openSite(stack: AsyncDisposableStack) {
  const lines: string[] = [];
  const opened = await openLocalSite(stack, { size: 'small' });
  const site = { ...opened, print: (line: string) => void lines.push(line) };
  const renew = (...names: string[]) => writeDeploymentFiles(site, path.join(site.dir, 'out'), names);
  renew();
  for (const id of ['east', 'west']) {
    const rules = [...buildMasterAclRules(id, CURRENT), `#${sha256(OLD)}`];
    site.secrets.put(`masters/${id}/users.acl`, `user master-${id} ${rules.join(' ')}`);
    site.secrets.put(`masters/${id}/redis-password`, CURRENT);
  }
  const listHashes = (id: string) =>
    buildRedisAclLines(site)
      .find((line) => line.startsWith(`user master-${id} `))
      ?.match(/(?<=#)\w+/gu);
  return { secrets: site.secrets, lines, renew, listHashes };
}

test("renewing a master's users.acl revokes its earlier passwords, and renewing its password all of them", async () => {
  await using stack = new AsyncDisposableStack();
  const { secrets, lines, renew, listHashes } = await openSite(stack);
  renew('masters/east/users.acl');
  assert.deepEqual(listHashes('east'), [sha256(CURRENT)]);
  assert.doesNotMatch(lines.join(), /no pillars until/u);
  assert.deepEqual(listHashes('west'), [sha256(CURRENT), sha256(OLD)]);

  renew('masters/west/redis-password');
  const password = secrets.get('masters/west/redis-password');
  assert.notEqual(password, CURRENT);
  assert.deepEqual(listHashes('west'), [sha256(password)]);
  assert.match(lines.join(), /west gets no pillars until.*deploy master west --installer/u);
});

test('refuses an unknown master, a token, and a users.acl whose password is missing', async () => {
  await using stack = new AsyncDisposableStack();
  const { secrets, renew, listHashes } = await openSite(stack);
  secrets.remove('masters/east/redis-password');
  assert.throws(() => renew('masters/north/redis-password'), /no such master/u);
  assert.throws(() => renew('masters/../redis-password'), /deploy master/u);
  assert.throws(() => renew('masters/east/token'), /deploy master/u);
  assert.throws(() => renew('masters/east/users.acl'), /redis-password is not there/u);
  assert.equal(listHashes('east')?.length, 2);
});
