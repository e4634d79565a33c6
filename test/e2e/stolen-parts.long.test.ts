import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import { type Bus, connectBus, createBusRoute } from '@colonnade/bus';
import {
  type BusUser,
  type DecryptContext,
  estateListAffectedMinions,
  estateRecordGenerationVerdicts,
  type HookAcceptedPillar,
  hooksGetAcceptedPillar,
  kmsDecryptForMerger,
  kmsListKeys,
  mergerCompile,
  mergerExplain,
  mergerRequestMinionRefresh,
  startCall,
} from '@colonnade/contracts';
import { type ApiClient, createApiClient, type MasterCredentials } from '@colonnade/embedded';
import { openSqliteReader } from '@colonnade/estate-store';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { Redis } from 'ioredis';

const root = { tgt_type: 'root' };
const vault = { tgt_type: 'collection', collection_id: 'vault' };
const web = { tgt_type: 'minion', master: 'm1', minion_id: 'web' };
const db = { tgt_type: 'minion', master: 'm2', minion_id: 'db' };
/** Each row has the secret's name, its target, and the value that must not leak. */
const SECRETS = [
  ['everybodys', root, 'secret of everybody'],
  ['webs', web, 'secret of web'],
  ['dbs', db, 'secret of db'],
  ['vaults', vault, 'secret of the vault'],
] as const;
type CreatedPillar = { pid: string; pillarenv: string };
const PLAIN = 'a plain message of the day';

/** Checks what docs/reference/compromise.md says about each part of a full installation falling into the wrong hands. */
describe('an attacker with', () => {
  let stack: TestStack;
  let m1: MasterCredentials;
  const createdPillars = new Map<string, CreatedPillar>();
  const resources = new AsyncDisposableStack();
  before(async () => {
    stack = resources.use(await startTestStack());
    m1 = await stack.addMaster('m1');
    await stack.addMaster('m2');
    const write = createEstateWriter(stack.api);
    await write.collection('vault');
    await write.minion('m1', 'web', []);
    await write.minion('m2', 'db', ['vault']);
    await write.pillar(root, 'motd', PLAIN);
    for (const [name, target, value] of SECRETS)
      createdPillars.set(name, (await write.pillar(target, name, value, true)) as CreatedPillar);
  });
  after(() => resources.disposeAsync());

  const asUser = async (user: BusUser): Promise<Bus> => {
    const { nats, secrets } = stack.stack;
    const nkeySeed = (await readFile(secrets.busNkeyFiles[user], 'utf8')).trim();
    const logger = { info: () => {}, warn: () => {}, error: () => {} };
    return resources.use(await connectBus({ servers: nats.url, user, nkeySeed, name: 'thief', logger }));
  };
  const call = () => startCall(5000);
  const stringify = (value: unknown) =>
    JSON.stringify(value, (_key, member: unknown) => (typeof member === 'bigint' ? String(member) : member));
  const findLeakedSecrets = (text: string) =>
    SECRETS.filter(([, , value]) => text.includes(value)).map(([name]) => name);
  const createClientWithRoles = async (...roles: string[]): Promise<ApiClient> => {
    const { value } = await stack.api.call('POST', '/tokens', fromPlain({ sub: roles.join('-'), roles }));
    return createApiClient(stack.stack.api.url, (toPlain(value ?? null) as { token: string }).token);
  };
  test("hook-runner's nkey sees every minion's plain pillars and only encrypted secrets, and can make masters refresh", async () => {
    const bus = await asUser('hook-runner');
    const minions = [
      { master: 'm1', minion_id: 'web' },
      { master: 'm2', minion_id: 'db' },
    ];
    const { items } = await bus.request(mergerCompile, { minions }, call());
    const text = stringify(items);
    assert.ok(items.every(({ ok }) => ok) && text.includes(PLAIN) && text.includes('$enc'));
    assert.deepEqual(findLeakedSecrets(text), []);
    const touchedReply = await bus.request(
      estateListAffectedMinions,
      { touched: { kind: 'all' }, limit: 100 },
      call(),
    );
    assert.deepEqual(touchedReply.minions.map(({ id }) => id).sort(), ['db', 'web']);
    const refresh = { master: 'm2', generation: 'g', minions: ['db'] };
    assert.match((await bus.request(mergerRequestMinionRefresh, refresh, call())).entry, /^\d+-\d+$/u);
    await assert.rejects(bus.request(kmsListKeys, {}, call()));
  });

  test("the operator's nkey sees every minion's plain pillars, but no secrets", async () => {
    const bus = await asUser('operator');
    for (const [master, minion_id] of [
      ['m1', 'web'],
      ['m2', 'db'],
    ] as const) {
      const text = stringify(
        await bus.request(mergerExplain, { master, minion_id, pillarenv: 'auto' }, call()),
      );
      assert.ok(text.includes(PLAIN));
      assert.deepEqual(findLeakedSecrets(text), []);
    }
  });

  /** Returns the encrypted values as they are stored. */
  async function readStoredCiphertexts(): Promise<Map<string, { context: DecryptContext; enc: Value }>> {
    await using reader = await openSqliteReader({ path: stack.stack.storePath });
    const scopes = [...new Set(Array.from(createdPillars.values(), ({ pillarenv }) => pillarenv))];
    const snapshot = await reader.snapshot({
      since: undefined,
      scopes,
      collections: false,
      masters: [],
      minions: [],
    });
    const rows = [...snapshot.scopes.values()].flat();
    return new Map(
      rows.map(({ tgtType, tgtId, pillarenv, name, value }) => [
        name,
        { context: { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name }, enc: value },
      ]),
    );
  }
  test("pillar-merger's nkey, a master's token and the store can decrypt shared scopes and that master's minions, but no others", async () => {
    const bus = await asUser('pillar-merger');
    const stolen = await readStoredCiphertexts();
    const names = SECRETS.map(([name]) => name);
    const items = names.map((name) => stolen.get(name) ?? assert.fail(name));
    const request = { master: 'm1', minion_id: 'web', items };
    const { items: results } = await bus.request(
      kmsDecryptForMerger,
      { ...request, token: m1.token },
      call(),
    );
    assert.deepEqual(
      results.map((result, index) => [names[index], result.ok ? result.result : result.error.code]),
      [
        ['everybodys', 'secret of everybody'],
        ['webs', 'secret of web'],
        ['dbs', 'kms_refused'],
        // web is not a member, but the KMS knows nothing about memberships.
        ['vaults', 'secret of the vault'],
      ],
    );
    await assert.rejects(bus.request(kmsDecryptForMerger, { ...request, token: 'x' }, call()), {
      code: 'unauthorized',
    });
    await assert.rejects(
      bus.request(
        kmsDecryptForMerger,
        { ...request, master: 'm2', minion_id: 'db', token: m1.token },
        call(),
      ),
      { code: 'unauthorized' },
    );
  });

  test('a store backup sees names, encrypted secrets, token hashes, and whatever was plain at the time', async () => {
    const adminToken = stack.stack.secrets.adminToken;
    const write = createEstateWriter(stack.api);
    const { pid } = await write.pillar(root, 'late', 'plain when the backup was made');
    const copy = path.join(stack.stack.dir, 'stolen.db');
    backUp(stack.stack.storePath, copy);
    const etag = (await stack.api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
    const sealed = await stack.api.send('POST', `/pillars/${pid}/seal`, undefined, { 'if-match': etag });
    assert.equal(sealed.status, 200);
    const text = (await readFile(copy)).toString('latin1');
    for (const visible of [PLAIN, 'vaults', 'vault', 'plain when the backup was made', '$enc'])
      assert.ok(text.includes(visible), visible);
    assert.deepEqual(findLeakedSecrets(text), []);
    for (const token of [adminToken, m1.token]) {
      assert.ok(!text.includes(token));
      // Search for the last 43 characters, which are an API token's secret or the end of a signature. Both may contain
      // "_".
      assert.ok(!text.includes(token.slice(-43)));
    }
    // A new backup no longer contains the plaintext.
    const next = path.join(stack.stack.dir, 'next.db');
    backUp(stack.stack.storePath, next);
    assert.ok(!(await readFile(next)).toString('latin1').includes('plain when the backup was made'));
  });

  test("a viewer's token sees plain pillars, but cannot reveal or write anything", async () => {
    const viewer = await createClientWithRoles('viewer');
    const list = await viewer.send('POST', '/pillars/list', fromPlain({}));
    assert.ok(stringify(list.value).includes(PLAIN));
    assert.deepEqual(findLeakedSecrets(stringify(list.value)), []);
    for (const { pid } of createdPillars.values())
      assert.equal((await viewer.send('POST', `/pillars/${pid}/reveal`)).status, 403);
    const body = fromPlain({ ...root, name: 'mine', value: 1 });
    assert.equal((await viewer.send('POST', '/pillars', body)).status, 403);
  });

  test("a secret-reader's token can reveal every secret, one at a time, but cannot write", async () => {
    const reader = await createClientWithRoles('secret-reader');
    for (const [name, , value] of SECRETS) {
      const response = await reader.send('POST', `/pillars/${createdPillars.get(name)?.pid}/reveal`);
      assert.equal((toPlain(response.value ?? null) as { value: string }).value, value);
    }
    const body = fromPlain({ ...root, name: 'mine', value: 1 });
    assert.equal((await reader.send('POST', '/pillars', body)).status, 403);
  });

  test("an editor's token and a minion can read a collection's secrets by adding the minion to it, but cannot reveal them", async () => {
    const editor = await createClientWithRoles('editor');
    const bridge = stack.bridge(m1);
    const fetchMerged = async () => {
      const reply = await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' });
      assert.ok(reply.ok, stringify(reply));
      return findLeakedSecrets(stringify(reply.pillar));
    };
    assert.deepEqual(await fetchMerged(), ['everybodys', 'webs']);
    await createEstateWriter(editor).minion('m1', 'web', ['vault']);
    assert.deepEqual(await fetchMerged(), ['everybodys', 'webs', 'vaults']);
    for (const { pid } of createdPillars.values())
      assert.equal((await editor.send('POST', `/pillars/${pid}/reveal`)).status, 403);
    for (const [url, body] of [
      ['/tokens', { sub: 'x', roles: ['viewer'] }],
      ['/masters', { id: 'm9' }],
      ['/masters/m1/enrolments', {}],
    ] as const)
      assert.equal((await editor.send('POST', url, fromPlain(body))).status, 403, url);
  });

  test("the bridge's Redis finds no credentials in it for the store, the bus or the KMS", async () => {
    const bridge = stack.bridge(m1);
    assert.ok((await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 5000 })).ok);
    const { redis, secrets, storePath } = stack.stack;
    const { host, port, adminUser: username } = redis;
    const admin = new Redis({
      host,
      port,
      username,
      password: secrets.redisAdminPassword,
      disableClientInfo: true,
    });
    const contents: unknown[] = [
      await admin.call('ACL', 'LIST'),
      await admin.call('CONFIG', 'GET', '*'),
      await admin.call('FUNCTION', 'LIST', 'WITHCODE'),
      await admin.info(),
    ];
    const keys = await admin.keys('*');
    for (const key of keys) contents.push(key, (await admin.dumpBuffer(key))?.toString('latin1'));
    await admin.quit();
    const dump = JSON.stringify(contents);
    assert.ok(keys.length > 1 && dump.includes('pillar-merger'), 'something is held');
    const files = [...Object.values(secrets.busNkeyFiles), secrets.kekFile, secrets.rootKeyFile];
    for (const secret of [
      ...(await Promise.all(files.map((file) => readFile(file, 'utf8')))),
      secrets.adminToken,
    ])
      assert.ok(!dump.includes(secret.trim()));
    assert.ok(!dump.includes(storePath) && !dump.includes(stack.stack.nats.url));
  });

  test("an admin's token can do whatever the API can, but is never shown a key", async () => {
    const { value } = await stack.api.call('GET', '/keys');
    const text = stringify(value);
    const { kekFile, rootKeyFile } = stack.stack.secrets;
    for (const file of [kekFile, rootKeyFile])
      assert.ok(!text.includes((await readFile(file, 'utf8')).trim()));
    const { items } = toPlain(value ?? null) as { items: object[] };
    const fields = new Set(items.flatMap((keyVersion) => Object.keys(keyVersion)));
    for (const field of fields) assert.ok(!/key|sealed|secret|private/u.test(field), field);
  });

  test("hook-runner's nkey can claim that a hook is installed, but can supply only what was compiled for that minion", async () => {
    await stack.stack.hooks.kill('SIGTERM');
    const write = createEstateWriter(stack.api);
    const bus = await asUser('hook-runner');
    await bus.request(
      estateRecordGenerationVerdicts,
      { generation: '', verdicts: [], has_veto_hook: true },
      call(),
    );
    const compile = async (master: string, minion_id: string): Promise<HookAcceptedPillar> => {
      const [item] = (await bus.request(mergerCompile, { minions: [{ master, minion_id }] }, call())).items;
      assert.ok(item?.ok);
      const { secrets: _secrets, ...accepted } = item.result;
      return accepted;
    };
    await write.minion('m1', 'other', []);
    const genuine = await compile('m1', 'web');
    await write.pillar(root, 'waiting', 1n);
    let supplied = genuine;
    await using _service = await bus.serve({ name: 'hook-runner', version: '0.0.0', description: 'thief' }, [
      createBusRoute(hooksGetAcceptedPillar, async () => supplied),
    ]);
    const bridge = stack.bridge(m1);
    const fetchReply = () => bridge.requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 20_000 });
    assert.ok(stringify(await fetchReply()).includes(PLAIN));
    const layers = [{ tgt_type: 'root' as const, tgt_id: 'root', pillarenv: 'base', value: 'forged' }];
    const forgeries: HookAcceptedPillar[] = [
      { pillar: { motd: 'forged' }, sources: [] },
      { ...genuine, pillar: { ...Object(genuine.pillar), motd: 'forged' } },
      { ...genuine, sources: [...(genuine.sources ?? []), { name: 'motd', strategy: 'whole', layers }] },
      await compile('m1', 'other'),
    ];
    for (supplied of forgeries)
      assert.match(stringify(await fetchReply()), /forbidden.*not one that was compiled for this minion/u);
  });
});

/** Backs up the store as described in docs/security/keys.md. */
function backUp(from: string, to: string): void {
  const db = new DatabaseSync(from, { readOnly: true });
  try {
    db.exec(`VACUUM INTO '${to}'`);
  } finally {
    db.close();
  }
}
