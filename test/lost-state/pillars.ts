import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type BridgeClient, connectBridge, createMasterRedisUser, registerMaster } from '@colonnade/embedded';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain, type Value } from '@colonnade/value';
import type { Installation } from './installation.ts';

export type Masters = 'all' | 'live';

const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };
const VAULT = { tgt_type: 'collection', collection_id: 'vault' };
/** How long to wait for a pillar that may never come. */
const ATTEMPT_TTL_MS = 3000;

const generateName = (prefix: string) => `${prefix}-${randomBytes(4).toString('hex')}`;

/**
 * Fills an estate, and remembers every write that it acknowledges. The master `live` gets current values, and `gated`
 * gets hook-runner's. Each has a minion `web` without secrets, whose pillar no wrong key would stop.
 */
export async function startPillarClients({ api, stack, resources }: Installation, owner: string) {
  const estate = createEstateWriter(api);
  const acknowledged: Record<string, string> = {};
  const rootNames: string[] = [];

  async function addMaster(id: string): Promise<BridgeClient> {
    const credentials = await registerMaster(api, id, []);
    await createMasterRedisUser(stack.redis, credentials);
    const { redisUser: username, redisPassword: password, master, token } = credentials;
    const { host, port } = stack.redis;
    return resources.use(connectBridge({ host, port, username, password, master, token }));
  }

  async function writeSecret(): Promise<void> {
    const name = generateName('written');
    await estate.pillar(VAULT, name, `${owner} ${name}`, true);
    acknowledged[name] = `${owner} ${name}`;
  }

  const importRecord = (record: Value) =>
    api.call('POST', '/import?format=json', record, { 'content-type': 'application/x-ndjson' });

  async function importSecret(): Promise<void> {
    const name = generateName('imported');
    const record = { kind: 'pillar', ...VAULT, name, value: `${owner} ${name}`, is_secret: true };
    await importRecord(record);
    acknowledged[name] = record.value;
  }

  /** @returns the reason if no pillar was served. A wrong pillar fails the test */
  async function tryMerge(
    bridge: BridgeClient,
    minionId: string,
    ttlMs: number,
  ): Promise<string | undefined> {
    const reply = await bridge
      .requestPillar({ minionId, pillarenv: 'auto', ttlMs })
      .catch((error: Error) => ({ ok: false as const, error }));
    if (!reply.ok) return reply.error.message;
    const pillar = Object(toPlain(reply.pillar));
    assert.partialDeepStrictEqual({ ...pillar }, { owner, ...(minionId === 'db' && acknowledged) });
    const isForeign = (value: unknown) => typeof value === 'string' && !value.startsWith(owner);
    assert.deepEqual(Object.values(pillar).filter(isForeign), []);
    const missing = rootNames.filter((name) => !(name in pillar));
    // Only a generation may lag behind.
    if (bridge !== gated) assert.deepEqual(missing, []);
    return missing.length > 0 ? `the generation lacks ${missing}` : undefined;
  }

  await estate.collection('vault');
  await estate.pillar({ tgt_type: 'root' }, 'owner', owner);
  await writeSecret();
  const live = await addMaster('live');
  const gated = await addMaster('gated');
  await estate.minion('live', 'db', ['vault']);
  for (const master of ['live', 'gated']) await estate.minion(master, 'web', []);
  const settings = { envs: [], on_unknown_minion: 'register', serve: 'generation' };
  await api.call('PUT', '/masters/gated', settings, { 'if-match': '*' });
  const mergeAll = (ttlMs: number, masters: Masters = 'all') =>
    Promise.all([
      tryMerge(live, 'db', ttlMs),
      tryMerge(live, 'web', ttlMs),
      masters === 'all' && tryMerge(gated, 'web', ttlMs),
    ]);

  return {
    /** Does what an operator who noticed nothing would do. Any request may be refused. */
    async tryRequests(): Promise<void> {
      await Promise.allSettled([importRecord({ kind: 'collection', id: 'vault', name: 'vault' })]);
      await Promise.allSettled([writeSecret(), importSecret()]);
      const newcomer = await addMaster(generateName('master')).catch(() => undefined);
      await Promise.all([mergeAll(ATTEMPT_TTL_MS), newcomer && tryMerge(newcomer, 'web', ATTEMPT_TTL_MS)]);
    },
    /** Waits until every minion gets its pillar, including each secret that was ever acknowledged. */
    async waitForPillars(masters?: Masters): Promise<void> {
      let merging: ReturnType<typeof mergeAll> | undefined;
      const hasEnded = async () => {
        merging = mergeAll(10_000, masters);
        // A wrong pillar must end the wait, rather than count as "not yet".
        assert.deepEqual((await merging.catch(() => [])).filter(Boolean), []);
        return true;
      };
      await waitFor('every pillar', hasEnded, LONG_WAIT);
      await merging;
    },
    async changeEveryPillar(): Promise<void> {
      const name = generateName('plain');
      await estate.pillar({ tgt_type: 'root' }, name, owner);
      rootNames.push(name);
    },
    waitForWrite: () => waitFor('a secret to be stored', () => writeSecret().then(() => true), LONG_WAIT),
    /** Waits until the audit log has both the oldest and the newest write. */
    async waitForAuditRecords(): Promise<void> {
      const isLogged = async (name: string) => {
        const { value } = await api.call('GET', `/audit?name=${name}&verb=create`);
        return (value as { items: unknown[] }).items.length > 0;
      };
      const names = Object.keys(acknowledged);
      for (const name of [...names.slice(0, 1), ...names.slice(-1)])
        await waitFor(`the audit record of ${name}`, () => isLogged(name), LONG_WAIT);
    },
    /** Rotates the key, and waits until the new version encrypts secrets. */
    async rotateKey(): Promise<void> {
      const findActiveKey = async () => {
        const { items } = (await api.call('GET', '/keys')).value as { items: Record<string, string>[] };
        return items.find(({ name, state }) => name === 'pillars' && state === 'active')?.kid;
      };
      const previous = await findActiveKey();
      await api.call('POST', '/keys/pillars/rotate');
      await waitFor('the new key', async () => (await findActiveKey()) !== previous, LONG_WAIT);
    },
  };
}
