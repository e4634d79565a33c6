// Ages one installation by three years.
//
// The services' date, monotonic clock and job schedules move. The clocks of NATS, Redis and MongoDB don't, so streams'
// age limits, keys' TTLs, TTL indexes and MongoDB's leases see only minutes. So do files' times, OpenSSL's checks
// and the CLI. Salt, tls-rotator and the certificates of `deploy` take no part.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { type JsonRow, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { listReadableLogSegments } from '../../packages/audit-log/src/files.ts';
import { type AgingClients, runWorkload, setUpClients } from './clients.ts';
import {
  type AgingInstallation,
  DAY_MS,
  type InstallationOptions,
  startInstallation,
} from './installation.ts';
import { ADVICE, followHealthAdvice } from './operator.ts';

const DAYS = 3 * 365;
/** The operator must look within the 14 days' notice that a token gives. */
const ROUND_DAYS = 13;
/** No token expires in the month after this round, because an installation that is off can't warn of it. */
const OFF_AFTER_ROUND = 36;

export async function ageThreeYears(t: TestContext, options: InstallationOptions = {}): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const site = await startInstallation(resources, options);
  const clients = await setUpClients(site);
  const followedAdvice = new Set<string>();
  for (let round = 0; ; round++) {
    await runWorkload(clients, round);
    for (const advice of await followHealthAdvice(clients)) {
      t.diagnostic(`day ${site.day()}: ${advice}`);
      followedAdvice.add(advice);
    }
    if (site.day() >= DAYS) break;
    await (round === OFF_AFTER_ROUND ? site.restart(31 * DAY_MS) : site.passTime(ROUND_DAYS * DAY_MS));
  }
  assert.deepEqual(followedAdvice, new Set(ADVICE.map(({ name }) => name)));
  await assertRotated(clients);
  await assertBounded(clients);
  await assertAudited(site);
}

const list = async ({ admin }: AgingInstallation, route: string) =>
  (await sendOk(admin, `GET ${route}`)).items as JsonRow[];

async function assertRotated({ site, passwords }: AgingClients): Promise<void> {
  assert.ok(passwords.size >= 11 && passwords.size <= 13, `${passwords.size} passwords`);
  for (const [key, versions] of Map.groupBy(await list(site, '/keys'), (version) => version.name))
    assert.ok(versions.length >= 5, `the key ${key} was not rotated`);
}

/** Every round added one of each, and there were over 80. */
async function assertBounded({ site, pid }: AgingClients): Promise<void> {
  for (const route of ['/tasks', '/tokens', '/inventories?state=pending', `/pillars/${pid}/versions`]) {
    const { length } = await list(site, route);
    assert.ok(length < 20, `${route} lists ${length}`);
  }
  const { length } = await readdir(path.join(site.stack().dir, 'kms', 'readers'));
  assert.ok(length < 20, `crypto-kms has ${length} tokens`);
}

async function assertAudited(site: AgingInstallation): Promise<void> {
  const { auditLog } = site.stack();
  let oldestMs = site.nowMs();
  for (const { log } of await listReadableLogSegments(auditLog))
    for (const [, time = ''] of (await readFile(log, 'utf8')).matchAll(/Timestamp":"([^"]+)"/gu))
      oldestMs = Math.min(oldestMs, Date.parse(time));
  const days = (site.nowMs() - oldestMs) / DAY_MS;
  assert.ok(days >= 366 && days < DAYS, `the audit log covers ${days} days`);
  await site.run(`audit verify --offline --log ${auditLog}`);
}
