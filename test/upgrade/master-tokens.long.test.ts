// Follows masters' tokens from the last release through the upgrade, a restore and the years after it.
import assert from 'node:assert/strict';
import { cp, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts';
import { snapshotStore } from '@colonnade/estate-store';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { requestPillar, requestPillarOnce } from './request-pillar.ts';
import { LONG_WAIT, type Site, startSite } from './stored/site.ts';

const skip = await skipWithout('nats', 'redis');
type Token = { jti: string; token: string; expires_at: string };

/** Moves the date of every service forward. */
const shiftDate = (days: number) => ({
  NODE_OPTIONS: `--import=data:text/javascript,Date.now=(now=>()=>now()+${days * DAY_MS})(Date.now)`,
});

const createToken = (site: Site, master: string, body = {}): Promise<Token> =>
  site.send(`POST /masters/${master}/tokens`, body);

async function requestWith(site: Site, master: string, { token }: Token, request = requestPillarOnce) {
  await writeFile(site.resolvePath(`${master}/token`), token);
  const port = Number(await site.readText('.colonnade/data/redis-port'));
  return toPlain(await request(site.resolvePath(master), port, 'web-1'));
}

async function assertServed(site: Site, master: string, token: Token): Promise<void> {
  assert.deepEqual(await requestWith(site, master, token, requestPillar), { password: 'hunter2' });
}

async function useUntilNoted(site: Site, master: string, token: Token): Promise<void> {
  await assertServed(site, master, token);
  const isNoted = async () => {
    await site.send('GET /health');
    const { credentials } = await site.send(`GET /masters/${master}`);
    return credentials.find(({ id }: { id: string }) => id === token.jti).last_used_at !== null;
  };
  await waitFor('the use of the token', isNoted, LONG_WAIT);
}

test('the upgrade extends only the tokens in use, and a restore locks no master out', {
  skip,
  timeout: 600_000,
}, async () => {
  await using dir = await tempDir('master-tokens');
  const exchangePort = await findFreePort();
  const options = { release: '0.7', dir: dir.path, settings: {}, exchangePort } as const;
  const data = path.join(dir.path, '.colonnade/data');
  const backup = path.join(dir.path, 'backup');

  await using old = await startSite('release', options);
  await old.shell('colonnade master create east --save east; colonnade master create west --save west');
  await old.send('POST /pillars', { tgt_type: 'root', name: 'password', value: 'hunter2', is_secret: true });
  const superseded = await createToken(old, 'east');
  const current = await createToken(old, 'east');
  const unused = await createToken(old, 'east');
  const chosen = await createToken(old, 'west', { token_lifetime_s: 300 * 86_400 });
  await useUntilNoted(old, 'east', superseded);
  await useUntilNoted(old, 'east', current);
  await useUntilNoted(old, 'west', chosen);
  await old[Symbol.asyncDispose]();

  await using upgraded = await startSite('checkout', options);
  await assertServed(upgraded, 'east', superseded);
  const revoked = await createToken(upgraded, 'west');
  await upgraded.send(`DELETE /masters/west/tokens/${revoked.jti}`);
  // Like a backup, this has the estate under a new incarnation, and crypto-kms's state.
  await cp(path.join(data, 'kms'), path.join(backup, 'kms'), { recursive: true });
  const estate = { kind: 'sqlite', path: path.join(data, 'estate/estate.sqlite') } as const;
  await snapshotStore(estate, path.join(backup, 'estate.sqlite'));
  const leaked = await createToken(upgraded, 'west');
  await upgraded.send(`DELETE /masters/west/tokens/${leaked.jti}`);
  const spare = await createToken(upgraded, 'east');
  const newer = await createToken(upgraded, 'west');
  await upgraded[Symbol.asyncDispose]();

  for (const name of ['kms', 'estate/estate.sqlite-wal', 'estate/estate.sqlite-shm'])
    await rm(path.join(data, name), { recursive: true, force: true });
  await rename(path.join(backup, 'kms'), path.join(data, 'kms'));
  await rename(path.join(backup, 'estate.sqlite'), estate.path);
  await using later = await startSite('checkout', { ...options, settings: shiftDate(9 * 365) });
  const assertRefused = (master: string, token: Token, message: RegExp) =>
    assert.rejects(requestWith(later, master, token), { message });
  await useUntilNoted(later, 'east', current);
  await assertRefused('east', spare, /was revoked/u);
  await assertRefused('east', superseded, /has expired/u);
  await assertRefused('east', unused, /has expired/u);
  await assertRefused('west', chosen, /has expired/u);
  await assertRefused('west', revoked, /was revoked/u);
  assert.deepEqual(await requestWith(later, 'west', newer), { password: 'hunter2' });
  await assertRefused('west', leaked, /was revoked/u);

  await later.send(`DELETE /masters/east/tokens/${current.jti}`);
  await later.send(`DELETE /masters/west/tokens/${newer.jti}`);
  await assertRefused('east', current, /was revoked/u);
  await assertRefused('west', newer, /was revoked/u);
});
