import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { createMasterRedisUser, registerOrRenewMaster } from '@colonnade/embedded';
import { writePrivateFile } from '@colonnade/test-support/cli/harness';
import { skipWithoutMongo } from '@colonnade/test-support/mongo';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { type Db, ObjectId } from 'mongodb';
import { type SaltBoxChannel, startSaltBoxChannel } from './channel.ts';
import { testChannel } from './channel-suite.ts';
import {
  AUTHOR,
  EXPECTED_AUTO_MERGES,
  EXPECTED_MERGES,
  MASTERS,
  SALT_BOX_IDS,
  SALT_BOX_KEY,
  SECRET_MARK,
} from './database.ts';
import { type SaltBoxWorld, startSaltBoxWorld } from './world.ts';

// The runner shares a MongoDB only with files that mention startTestMongo(), which this file calls through its world.
describe('adopt --from', { skip: await skipWithoutMongo() }, () => {
  let world: SaltBoxWorld;
  let channel: SaltBoxChannel;
  const resources = new AsyncDisposableStack();
  before(async () => {
    channel = resources.use(await startSaltBoxChannel());
    world = resources.use(await startSaltBoxWorld({ mergers: 2, env: channel.env }));
  });
  after(() => resources.disposeAsync());

  /** @returns everything that the command printed */
  async function adopt(code: number, ...args: string[]): Promise<string> {
    const { stdout, stderr, code: exitCode } = await world.cli.pipe(['adopt', ...args]);
    const output = stdout + stderr;
    assert.equal(exitCode, code, output);
    assert.ok(!output.includes(SECRET_MARK) && !output.includes(SALT_BOX_KEY), output);
    return output;
  }
  const runJson = async (...args: string[]) => JSON.parse((await world.cli.pipe([...args, '--json'])).stdout);
  const readClock = async () => (await world.colonnade.api.stream('GET', '/changes?once=true')).text();
  const hashDatabase = async (db: Db) => (await db.command({ dbHash: 1 })).md5;
  const buildRootPillar = (name: string, value: unknown, overrides: object = {}) => ({
    name,
    value,
    is_secret: false,
    tgt_type: 'root',
    tgt_id: new ObjectId(SALT_BOX_IDS.root),
    pillarenv: 'base',
    created_by: { sub: AUTHOR },
    created: new Date(0),
    modified: new Date(0),
    ...overrides,
  });
  async function createDatabase(...pillars: object[]) {
    const database = world.freshDatabase();
    await database.db
      .collection('minion_collections')
      .insertOne({ slug: 'root', parent_id: null, query: {} });
    if (pillars.length > 0) await database.db.collection('pillars').insertMany(pillars);
    return database;
  }

  test('every minion gets what Salt.Box gave it, and a second run changes nothing', async () => {
    const { saltBox, key, colonnade } = world;
    const emptyClock = await readClock();
    const sourceHash = await hashDatabase(saltBox.db);
    const plan = await adopt(0, ...saltBox.from, ...key, '--dry-run');
    assert.match(plan, /pillars: 18 new/u);
    assert.match(plan, /left out: pillar minion_id:gone;master:m1 motd \(\w{24}\): its minion was deleted/u);
    assert.match(plan, /memberships are a snapshot/u);
    assert.match(await adopt(2, ...saltBox.from, ...key), /add --yes/u);
    assert.equal(await readClock(), emptyClock);

    const result = await world.adopt(
      '--confirm',
      /--confirm (\w+)/u.exec(plan)?.[1] ?? '',
      '--reason',
      'move',
    );
    assert.equal(result.code, 0, result.stderr);
    assert.ok(!(result.stdout + result.stderr).includes(SECRET_MARK));
    assert.equal(await hashDatabase(saltBox.db), sourceHash);

    const adoptedClock = await readClock();
    assert.match(await adopt(0, ...saltBox.from, ...key, '--yes'), /pillars: 0 new, 0 changed/u);
    assert.equal(await readClock(), adoptedClock);

    for (const master of MASTERS) {
      const credentials = await registerOrRenewMaster(colonnade.api, master, []);
      await createMasterRedisUser(colonnade.stack.redis, credentials);
      const bridge = colonnade.bridge(credentials);
      for (const { minionId, pillarenv, pillar } of [...EXPECTED_MERGES, ...EXPECTED_AUTO_MERGES].filter(
        (candidate) => candidate.master === master,
      )) {
        // A merger that has just started may be too slow to fetch its keys.
        const reply = await waitFor('a merge', async () => {
          const attempt = await bridge.requestPillar({ minionId, pillarenv, ttlMs: 10_000 });
          return attempt.ok || !attempt.error.code.endsWith('unavailable') ? attempt : undefined;
        });
        assert.equal(reply.ok ? stringifyOrdered(reply.pillar) : reply.error.code, pillar, pillarenv);
      }
    }
    const web = await runJson('collection', 'get', SALT_BOX_IDS.web);
    assert.deepEqual([web.name, web.parent_id, web.owner], ['Web servers', SALT_BOX_IDS.eu, AUTHOR]);
    const duplicate: Value = { tgt_type: 'root', name: 'motd', value: 1n };
    assert.equal((await colonnade.api.send('POST', '/pillars', duplicate)).status, 409);
    assert.equal((await runJson('pillar', 'get', 'token', '--root')).is_secret, true);
  });

  // This must run before the tests below, which add root pillars.
  testChannel(() => ({ world: world.colonnade, channel }));

  test('a later run replaces a secret only if Salt.Box has the newer one', async () => {
    const { db, from } = await createDatabase(
      buildRootPillar('pin', `first ${SECRET_MARK}`, { is_secret: true }),
    );
    const revealPin = async () => (await runJson('pillar', 'reveal', 'pin', '--root')).value;
    const change = (value: string, modified: Date) =>
      db.collection('pillars').updateOne({}, { $set: { value, modified } });
    await adopt(0, ...from, '--yes');
    await change(`older ${SECRET_MARK}`, new Date(1));
    assert.match(await adopt(0, ...from, '--yes'), /not replaced: pillar base pin/u);
    assert.equal(await revealPin(), `first ${SECRET_MARK}`);
    await change(`newer ${SECRET_MARK}`, new Date('2999-01-01'));
    await adopt(0, ...from, '--yes');
    assert.equal(await revealPin(), `newer ${SECRET_MARK}`);
  });

  test('values that pillar-api or JSON rejects need --leave-out, and a query that cannot run is reported', async () => {
    const data = { $outline: '{}', $order: '1', '!!x': 1 };
    const { db, from } = await createDatabase(
      buildRootPillar('fits', data),
      buildRootPillar('date', [new Date()]),
      buildRootPillar('nan', Number.NaN),
      buildRootPillar('large', 'x'.repeat(300_000)),
    );
    const pillar = { properties: { n: { minimum: 1, exclusiveMinimum: true } } };
    const json_schema = { properties: { kwargs: { properties: { pillar } } } };
    await db.collection('task_templates').insertOne({ title: 'Old', json_schema });
    await db.collection('minion_collections').insertMany([
      { title: 'Code', query: { $where: 'true' } },
      { title: 'Broken', query: { a: { $nope: 1 } } },
    ]);
    const before = await readClock();
    const output = await adopt(8, ...from, '--dry-run');
    assert.match(output, /does not fit: template Old .*exclusiveMinimum/u);
    assert.match(output, /does not fit: pillar base large .*more than 262144/u);
    assert.match(output, /"Code".*no members: its query runs code/u);
    assert.match(output, /"Broken".*no members: MongoDB rejected its query/u);
    assert.match(await adopt(7, ...from, '--yes'), /4 documents do not fit.*--leave-out/u);
    assert.equal(await readClock(), before);
    const result = JSON.parse(await adopt(0, ...from, '--yes', '--leave-out', '--json'));
    assert.deepEqual([result.import.counts.pillars.created, result.left_out.length], [1, 4]);
    assert.deepEqual((await runJson('pillar', 'get', 'fits', '--root')).value, data);
  });

  test('a collection gets the members that it had in Salt.Box, or a warning and those added by hand', async () => {
    const { db, from } = await createDatabase(buildRootPillar('members', 1));
    await db.collection('master').insertOne({ master_id: 'm4', status: 'accepted' });
    await db.collection('minions').insertMany([
      { master: 'm4', minion_id: 'old', created: new Date('2020-01-01'), grains: { zone: 'dmz' } },
      { master: 'm4', minion_id: 'new', created: new Date('2026-01-01'), grains: { zone: 'lan' } },
    ]);
    const queries = {
      Recent: { created: { $gte: '2025-01-01 00:00:00' } },
      Earlier: { created: { $not: { $gte: '2025-01-01' } } },
      Unracked: { 'grains.rack': { $exists: false } },
      Inside: { collection: { $nin: ['dmz'] } },
      Untagged: { $and: [{ 'tags.zone': { $ne: 'dmz' } }] },
    };
    const { insertedIds } = await db
      .collection('minion_collections')
      .insertMany(Object.entries(queries).map(([title, query]) => ({ title, query })));
    const output = await adopt(0, ...from, '--yes');
    const fetchCollections = async (minion: string) =>
      new Set((await runJson('minion', 'get', 'm4', minion)).collections);
    const [recent, earlier, unracked, inside = ''] = Object.values(insertedIds).map(String);
    const root = String((await db.collection('minion_collections').findOne({ slug: 'root' }))?._id);
    assert.deepEqual(await fetchCollections('new'), new Set([root, recent, unracked]));
    assert.deepEqual(await fetchCollections('old'), new Set([root, earlier, unracked]));
    assert.match(output, /"Inside".*no members: its query uses "collection", which only Salt.Box/u);
    assert.match(output, /"Untagged".*no members: its query uses "tags", which no minion has/u);

    await runJson('minion', 'add', 'm4', 'new', '--collection', inside);
    const added = await readClock();
    await adopt(0, ...from, '--yes');
    assert.deepEqual(await fetchCollections('new'), new Set([root, recent, unracked, inside]));
    assert.deepEqual(await fetchCollections('old'), new Set([root, earlier, unracked]));
    assert.equal(await readClock(), added);
  });

  test('a wrong or missing key adopts nothing, even with --leave-out', async () => {
    const { from } = world.saltBox;
    const wrongKeyFile = await writePrivateFile(
      world.cli.dir,
      'wrong.key',
      Buffer.alloc(32).toString('base64'),
    );
    const shortKeyFile = await writePrivateFile(world.cli.dir, 'short.key', SECRET_MARK);
    assert.match(
      await adopt(2, ...from, '--key-file', wrongKeyFile, '-y', '--leave-out'),
      /5 secrets, and none/u,
    );
    assert.match(await adopt(2, ...from, '--key-file', shortKeyFile, '-y'), /32 bytes in base64/u);
    assert.match(await adopt(2, ...from, '-y', '--leave-out'), /5 secrets: pass .* --key-file/u);
  });

  test('records that the token may not write are not silently left out', async () => {
    const { token } = await runJson('token', 'create', 'eve', '--role', 'editor');
    const env = { COLONNADE_TOKEN_FILE: await writePrivateFile(world.cli.dir, 'editor', token) };
    const { db, from } = await createDatabase(buildRootPillar('of eve', 1));
    await db.collection('master').insertOne({ master_id: 'm9', status: 'accepted' });
    const { code, stderr } = await world.cli.pipe(['adopt', ...from, '-y', '--leave-out'], { env });
    assert.equal(code, 4, stderr);
    assert.match(stderr, /adopt as an admin/u);
  });

  test('a database that is empty, belongs to another program, or has no pillars is an error', async () => {
    const { db, from } = world.freshDatabase();
    assert.match(await adopt(2, ...from, '-y'), /is empty or does not exist: check its name/u);
    await db.collection('orders').insertOne({});
    assert.match(await adopt(2, ...from, '-y'), /does not belong to Salt.Box/u);
    assert.match(await adopt(7, ...(await createDatabase()).from, '-y'), /no pillar that can be adopted/u);
  });

  test('the error for an unresponsive server names the server but not the password in its URL', async () => {
    await using silentServer = createServer((socket) => socket.resume().on('error', () => {}));
    await once(silentServer.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(silentServer.address() as AddressInfo).port}/saltbox`;
    assert.match(await adopt(6, '--from', `mongodb://${address}`), /--from: the database cannot be reached/u);
    for (const password of [SECRET_MARK, `1/x?${SECRET_MARK}`])
      assert.match(await adopt(2, '--from', `mongodb://ann:${password}@${address}`), /contains a user name/u);
  });

  test('--store points to --from, and fails if it adopts nothing', async () => {
    const target = [...world.freshDatabase().store, '--by', 'ann'];
    const source = ['--source-database', world.saltBox.db.databaseName];
    assert.match(await adopt(8, ...world.saltBox.store, '--by', 'ann', '--dry-run'), /21 documents.*--from/u);
    assert.match(await adopt(5, ...target, ...source, '--leave-out', '-y'), /nothing was adopted.*--from/u);
    assert.match(await adopt(2, ...target, ...world.key), /--key-file cannot be used with --store/u);
    assert.match(await adopt(2), /--from URL/u);
  });
});
