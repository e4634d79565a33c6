// Installs one host, and keeps writers, hooks and minions busy on it while something else happens.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { masterRedisUser } from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';
import { HOOK_LOG, LONG_WAIT } from './site.ts';

const MASTER = 'salt-east';
const MINION = 'web-1';

export type BusyHost = Awaited<ReturnType<typeof startBusyHost>>;

export type LoadResult = {
  /** Each write is retried until it succeeds, so its times include any outage. */
  writes: { pid: string; startMs: number; endMs: number; hookMs: number }[];
  failures: Record<'write' | 'known minion' | 'new minion' | 'health', string[]>;
};

/** @param bootCount the hosts after the first stay empty */
export async function startBusyHost(config: object = {}, bootCount = 1) {
  await using setup = new AsyncDisposableStack();
  const operator = setup.use(await createOperator());
  const { all, ssh } = setup.use(await startHosts(Math.max(3, bootCount), [], [], bootCount));
  const [host] = all;
  await operator.writeConfig({ hosts: [host.address], ssh, exchange: true, ...config });
  await operator.run(`mkdir -p hooks.d/pillar-changed; cat >hooks.d/pillar-changed/10-note <<'END'
#!/bin/sh
echo "\${COLONNADE_EVENT_SUBJECT##*/} $(date +%s%3N)" >>${HOOK_LOG}
END
chmod +x hooks.d/pillar-changed/10-note
colonnade deploy apply; . ./cli.env; colonnade deploy master ${MASTER}
printf first | colonnade pillar create password --root --secret`);
  const readSecret = async (name: string) =>
    (await readFile(operator.resolvePath(`secrets/${name}`), 'utf8')).trim();
  const [ca, adminToken] = await Promise.all([readSecret('ca.crt'), readSecret('admin-token')]);
  const bridgeOptions = {
    host: host.address,
    port: 6380,
    tls: { ca, servername: 'colonnade-bridge' },
    master: MASTER,
    username: masterRedisUser(MASTER),
    password: await readSecret(`masters/${MASTER}/redis-password`),
    token: await readSecret(`masters/${MASTER}/token`),
    bridgeKey: /bridge_key: "?([^"\s]+)/u.exec(await readSecret(`masters/${MASTER}/options.yaml`))?.[1],
  };

  async function callApi(route: string, body?: string, headers: object = {}) {
    const request = https.request(`https://${host.address}:8443${route}`, {
      ca,
      method: body === undefined ? 'GET' : 'POST',
      headers: { authorization: `Bearer ${adminToken}`, 'content-type': 'application/json', ...headers },
    });
    request.on('error', () => {});
    const [response] = await once(request.end(body), 'response');
    const responseText = await text(response);
    assert.ok(response.statusCode < 300, `${route}: ${response.statusCode} ${responseText}`);
    return responseText;
  }

  /** @returns the time of each pillar's first hook */
  async function readHookTimes(): Promise<Map<string, number>> {
    const lines = (await host.sh(`cat ${HOOK_LOG}`)).trim().split('\n').reverse();
    return new Map(lines.map((line) => [String(line.split(' ')[0]), Number(line.split(' ')[1])]));
  }

  /** Fails unless everything works again afterward, and every write gets its hook. */
  async function runUnderLoad(work: () => Promise<unknown>): Promise<LoadResult> {
    await using bridge = connectBridge(bridgeOptions);
    const requestPillar = async (minionId: string) => {
      const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto' });
      assert.ok(reply.ok, reply.ok ? '' : reply.error.message);
    };
    await waitFor('a pillar', () => requestPillar(MINION).then(() => true), LONG_WAIT);
    const writes: Omit<LoadResult['writes'][number], 'hookMs'>[] = [];
    const failures: LoadResult['failures'] = { write: [], 'known minion': [], 'new minion': [], health: [] };
    let pendingWrite: { name: string; startMs: number } | undefined;
    const write = async () => {
      pendingWrite ??= { name: `p${Date.now()}`, startMs: Date.now() };
      const { name, startMs } = pendingWrite;
      const pillar = { tgt_type: 'minion', master: MASTER, minion_id: MINION, name, value: 1 };
      const { pid } = JSON.parse(
        await callApi('/pillars', JSON.stringify(pillar), { 'idempotency-key': name }),
      );
      writes.push({ pid, startMs, endMs: Date.now() });
      pendingWrite = undefined;
    };
    const checkHealth = async () => assert.deepEqual(JSON.parse(await callApi('/health')).problems, []);
    let isDone = false;
    const repeat = async (kind: keyof typeof failures, everyMs: number, step: () => Promise<unknown>) => {
      while (!isDone)
        await Promise.all([sleep(everyMs), step().catch((error) => failures[kind].push(String(error)))]);
      await waitFor(`${kind} to recover`, () => step().then(() => true), LONG_WAIT);
    };
    await waitFor('no problems', () => checkHealth().then(() => true), LONG_WAIT);
    const loops = Promise.all([
      repeat('write', 300, write),
      repeat('known minion', 100, () => requestPillar(MINION)),
      repeat('new minion', 1000, () => requestPillar(`new-${Date.now()}`)),
      repeat('health', 2000, checkHealth),
    ]);
    try {
      await work();
    } finally {
      isDone = true;
      await loops;
    }
    const hookTimes = await waitFor(
      'the hooks',
      () => readHookTimes().then((times) => (writes.every(({ pid }) => times.has(pid)) ? times : undefined)),
      LONG_WAIT,
    );
    return {
      writes: writes.map((entry) => ({ ...entry, hookMs: Number(hookTimes.get(entry.pid)) })),
      failures,
    };
  }

  const resources = setup.move();
  return {
    operator,
    host,
    hosts: all,
    ssh,
    callApi,
    readHookTimes,
    runUnderLoad,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
