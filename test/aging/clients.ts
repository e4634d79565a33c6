// The programs that depend on an aging installation. They retry after an outage, but any refusal fails the test.
import assert from 'node:assert/strict';
import { randomBytes, X509Certificate } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { connectBridge, createApiClient, createMasterRedisUser, registerMaster } from '@colonnade/embedded';
import {
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type AgingInstallation, LONG_WAIT } from './installation.ts';

export type AgingClients = Awaited<ReturnType<typeof setUpClients>>;
type Pillar = { release?: string; job?: string; app: { password: string; tls: { cert: string } } };

export const CI_TOKEN = { sub: 'ci', roles: ['admin'], expires_in_s: 90 * 86_400 };
const RECIPES = `
password: !generate {type: password, every: 90d}
tls: !generate {type: certificate, ca: internal, per: minion}
`;

export async function setUpClients(site: AgingInstallation) {
  const { admin } = site;
  const master = await registerMaster(createApiClient(admin.url, admin.token), 'lab', []);
  await createMasterRedisUser(site.stack().redis, master);
  site.redisUsers.set(master.redisUser, master.redisAclRules.join(' '));
  await sendOk(admin, 'POST /collections', { id: 'db', name: 'Databases' });
  await sendOk(admin, 'PUT /masters/lab/minions/db', { collections: ['db'] }, IF_ABSENT);
  await site.run('ca create internal --hosts lab/*');
  const file = path.join(site.stack().dir, 'app.yaml');
  await writeFile(file, RECIPES);
  await site.run(`pillar create app --collection db --value-file ${file}`);
  await site.run('service create shop --type order.placed');
  await site.run('subscription set shop shop:order.*');
  await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
  const { pid } = await sendOk(admin, 'POST /pillars', {
    tgt_type: 'root',
    name: 'release',
    value: '',
    is_secret: true,
  });
  const { token: ciToken } = await sendOk(admin, 'POST /tokens', CI_TOKEN);
  return { site, master, pid, ciToken, serviceKey: '', passwords: new Set<string>() };
}

export async function runWorkload(clients: AgingClients, round: number): Promise<void> {
  await Promise.all([
    deliverRelease(clients, round),
    exchangeEvent(clients, round),
    createUnusedRecords(clients, round),
  ]);
  // Routine merges are what fills the audit log.
  await Promise.all(Array.from({ length: 30 }, () => readPillar(clients, 'db')));
}

/** Writes a secret, and delivers it to a lasting host and a short-lived one, which also gets a task. */
async function deliverRelease(clients: AgingClients, round: number): Promise<void> {
  const { site, ciToken, pid } = clients;
  const value = `release ${round}`;
  const host = `worker-${round}`;
  await callWithRetry(site, ciToken, `POST /pillars/${pid}/replace`, { value }, IF_MATCH_ANY);
  const pillar = await readPillar(clients, 'db');
  assert.equal(pillar.release, value);
  clients.passwords.add(pillar.app.password);
  await readPillar(clients, host);
  const { id } = await callWithRetry(site, ciToken, 'POST /tasks', {
    tpl_id: 'deploy',
    minions: [{ master: 'lab', minion_id: host }],
    pillars: [{ name: 'job', value, is_secret: true }],
    expires_in_s: 3600,
  });
  assert.equal((await readPillar(clients, host, `auto,task:${id}`)).job, value);
  if (round % 2 === 0) await callWithRetry(site, ciToken, `POST /tasks/${id}/state`, { state: 'succeeded' });
  await waitFor(
    `a valid certificate on day ${site.day()}`,
    async () => {
      const { validFromDate, validToDate } = new X509Certificate(
        (await readPillar(clients, 'db')).app.tls.cert,
      );
      return validFromDate.getTime() <= site.nowMs() && site.nowMs() < validToDate.getTime();
    },
    LONG_WAIT,
  );
}

/** The service's host is replaced now and then, and nobody deletes the old enrollment. */
async function exchangeEvent(clients: AgingClients, round: number): Promise<void> {
  const { site, ciToken } = clients;
  if (round % 4 === 0) {
    const enrollment = await callWithRetry(site, ciToken, 'POST /services/shop/enrolments');
    const secret = randomBytes(32).toString('hex');
    clients.serviceKey = String(
      (await callWithRetry(site, enrollment.token, 'POST /identity/enrol', { secret })).key,
    );
  }
  const { token } = await callWithRetry(site, clients.serviceKey, 'POST /identity/token');
  const id = `order-${round}`;
  await callWithRetry(site, token, 'POST /events', { id, type: 'order.placed', data: {} });
  const receive = async () => {
    const response = await callWithRetry(site, token, 'POST /events/next', { wait_s: 5 });
    const items = response.items as { receipt: string; event: JsonRow }[];
    if (items.length > 0)
      await callWithRetry(site, token, 'POST /events/ack', { receipts: items.map((item) => item.receipt) });
    return items.some(({ event }) => event.id === id);
  };
  await waitFor(`the event of day ${site.day()}`, receive, LONG_WAIT);
}

/** Creates records that nobody will use or delete. */
async function createUnusedRecords({ site }: AgingClients, round: number): Promise<void> {
  await callWithRetry(site, site.admin.token, 'POST /tokens', {
    sub: 'guest',
    roles: ['admin'],
    expires_in_s: 3600,
  });
  await callWithRetry(site, site.admin.token, 'POST /inventories', {
    master: 'lab',
    minion_id: `stray-${round}`,
  });
  if (round % 3 === 0) await callWithRetry(site, site.admin.token, 'POST /masters/lab/enrolments');
}

async function callWithRetry(
  site: AgingInstallation,
  token: unknown,
  request: string,
  body?: object,
  headers = {},
): Promise<JsonRow> {
  const send = async () => {
    const result = await sendAs({ ...site.admin, token }, request, body, headers);
    assert.ok(result.status <= 500, JSON.stringify(result));
    return result;
  };
  const response = await waitFor(`${request} on day ${site.day()}`, send, LONG_WAIT);
  return response.status < 300 ? response : failRefused(site, request, response.detail);
}

export async function readPillar(
  { site, master }: AgingClients,
  minionId: string,
  pillarenv = 'auto',
): Promise<Pillar> {
  const { host, port } = site.stack().redis;
  await using bridge = connectBridge({
    ...master,
    host,
    port,
    username: master.redisUser,
    password: master.redisPassword,
  });
  const send = async () => {
    const result = await bridge.requestPillar({ minionId, pillarenv });
    if (!result.ok && ['unavailable', 'kms_unavailable', 'expired'].includes(result.error.code))
      assert.fail(result.error.message);
    return result;
  };
  const reply = await waitFor(`the pillar of ${minionId} on day ${site.day()}`, send, LONG_WAIT);
  return reply.ok ? (reply.pillar as Pillar) : failRefused(site, minionId, reply.error.message);
}

function failRefused(site: AgingInstallation, subject: string, reason: unknown): never {
  assert.fail(
    `On day ${site.day()}, ${subject} was refused, although the last health report was clean: ${reason}`,
  );
}
