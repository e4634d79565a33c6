// Ages one installation by three years.
//
// The services' date, monotonic clock and job schedules move. The clocks of NATS, Redis and MongoDB don't, so streams'
// age limits, keys' TTLs, TTL indexes and MongoDB's leases see only minutes. So do files' times, OpenSSL's checks
// and the CLI. Salt, tls-rotator and the certificates of `deploy` take no part.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { listReadable } from '../../packages/audit-log/src/files.ts';
import { ok, type Row } from '../../services/pillar-api/test/reviewers.ts';
import { type Clients, setUpClients, work } from './clients.ts';
import { DAY_MS, type Installation, install, type Setup } from './installation.ts';
import { ADVICE, attend } from './operator.ts';

const DAYS = 3 * 365;
/** The operator must look within the 14 days' notice that a token gives. */
const ROUND_DAYS = 13;
/** No token expires in the month after this round, because an installation that is off can't warn of it. */
const OFF_AFTER_ROUND = 36;

export async function ageThreeYears(t: TestContext, setup: Setup = {}): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const site = await install(resources, setup);
  const clients = await setUpClients(site);
  const followed = new Set<string>();
  for (let round = 0; ; round++) {
    await work(clients, round);
    for (const advice of await attend(clients)) {
      t.diagnostic(`day ${site.day()}: ${advice}`);
      followed.add(advice);
    }
    if (site.day() >= DAYS) break;
    await (round === OFF_AFTER_ROUND ? site.restart(31 * DAY_MS) : site.passTime(ROUND_DAYS * DAY_MS));
  }
  assert.deepEqual(followed, new Set(ADVICE.map(({ name }) => name)));
  await assertRotated(clients);
  await assertBounded(clients);
  await assertAudited(site);
}

const list = async ({ admin }: Installation, route: string) =>
  (await ok(admin, `GET ${route}`)).items as Row[];

async function assertRotated({ site, passwords }: Clients): Promise<void> {
  assert.ok(passwords.size >= 11 && passwords.size <= 13, `${passwords.size} passwords`);
  for (const [key, versions] of Map.groupBy(await list(site, '/keys'), (version) => version.name))
    assert.ok(versions.length >= 5, `the key ${key} was not rotated`);
}

/** Every round added one of each, and there were over 80. */
async function assertBounded({ site, pid }: Clients): Promise<void> {
  for (const route of ['/tasks', '/tokens', '/inventories?state=pending', `/pillars/${pid}/versions`]) {
    const { length } = await list(site, route);
    assert.ok(length < 20, `${route} lists ${length}`);
  }
  const { length } = await readdir(path.join(site.stack().dir, 'kms', 'readers'));
  assert.ok(length < 20, `crypto-kms has ${length} tokens`);
}

async function assertAudited(site: Installation): Promise<void> {
  const { auditLog } = site.stack();
  const [oldest] = await listReadable(auditLog);
  const [firstLine = ''] = (await readFile(oldest?.log ?? auditLog, 'utf8')).split('\n', 1);
  const days = (site.nowMs() - Date.parse(JSON.parse(firstLine).stageTimestamp)) / DAY_MS;
  assert.ok(days >= 366 && days < DAYS, `the audit log covers ${days} days`);
  await site.run(`audit verify --offline --log ${auditLog}`);
}
