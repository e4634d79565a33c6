import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { type BridgeClient, createApiClient } from '@colonnade/embedded';
import { startTestRedis } from '@colonnade/test-support/servers';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { Redis } from 'ioredis';

type Pair = { current: string; previous: string };
type Tls = { key: string; cert: string; ca: string };

const run = promisify(execFile);
const generate = (recipe: object) => ({ '!generate': recipe });
const IF_EXISTS = { 'if-match': '*' };

let world: TestStack;
let bridges: Record<string, BridgeClient>;
let write: ReturnType<typeof createEstateWriter>;
before(async () => {
  world = await startTestStack();
  bridges = {
    east: world.bridge(await world.addMaster('east')),
    west: world.bridge(await world.addMaster('west')),
  };
  write = createEstateWriter(world.api);
  await send('POST', '/authorities', {
    name: 'internal',
    hosts: ['east/*.example'],
    names: ['*.svc.example'],
  });
});
after(() => world?.[Symbol.asyncDispose]());

async function trySend(method: string, url: string, body?: object) {
  const headers = method === 'GET' ? {} : IF_EXISTS;
  const { status, value } = await world.api.send(method, url, body && fromPlain(body), headers);
  return { status, body: toPlain(value ?? null) as Record<string, unknown> };
}

async function send(method: string, url: string, body?: object) {
  const response = await trySend(method, url, body);
  assert.ok(response.status < 300, JSON.stringify(response.body));
  return response.body;
}

/**
 * Creates a collection with these members, and a pillar of the same name in it.
 * @returns the pillar's path
 */
async function createSharedPillar(
  name: string,
  outline: object,
  members: readonly string[],
): Promise<string> {
  await write.collection(name);
  for (const id of members) await write.minion('east', id, [name]);
  const { pid } = await send('POST', '/pillars', {
    tgt_type: 'collection',
    collection_id: name,
    name,
    outline,
  });
  return `/pillars/${pid}`;
}

const requestPillar = (minionId: string, master = 'east') =>
  (bridges[master] as BridgeClient).requestPillar({ minionId, pillarenv: 'auto' });

async function fetchValue<T>(minionId: string, name: string, master?: string): Promise<T> {
  const reply = await requestPillar(minionId, master);
  assert.ok(reply.ok, reply.ok ? '' : reply.error.message);
  return (toPlain(reply.pillar) as Record<string, T>)[name] as T;
}

async function listMinionPillars(id: string, master = 'east') {
  const { items } = await send('POST', '/pillars/list', { tgt_type: 'minion', master, minion_id: id });
  return (items as { pid: string; name: string; tgt_type: string }[]).filter(
    (pillar) => pillar.tgt_type === 'minion',
  );
}

test('Redis accepts its clients throughout a rotation, and not after the previous password is dropped', async () => {
  const password = generate({ type: 'password', previous: true, length: 40 });
  const pillar = await createSharedPillar('cache', { password, token: { '!secret': 'kept' } }, ['cache-1']);
  const read = () => fetchValue<{ password: Pair; token: string }>('cache-1', 'cache');
  await using server = await startTestRedis();
  const { host, port } = server;
  const command = async (username: string, password: string, ...args: [string, ...string[]]) => {
    const redis = new Redis({
      host,
      port,
      username,
      password,
      enableReadyCheck: false,
      retryStrategy: () => null,
    });
    redis.on('error', () => {});
    return await redis.call(...args).finally(() => redis.disconnect());
  };
  const apply = async (): Promise<Pair> => {
    const { password: pair, token } = await read();
    assert.equal(token, 'kept');
    const rules = ['on', '+ping', 'resetpass', `>${pair.current}`, `>${pair.previous}`];
    await command(server.adminUser, server.adminPassword, 'ACL', 'SETUSER', 'app', ...rules);
    return pair;
  };
  const first = await apply();
  assert.match(first.current, /^[A-Za-z0-9]{40}$/u);
  assert.equal(first.previous, first.current);

  await send('POST', `${pillar}/rotate`, {});
  const second = await apply();
  assert.notEqual(second.current, first.current);
  for (const { current } of [first, second]) assert.equal(await command('app', current, 'PING'), 'PONG');

  await send('POST', `${pillar}/rotate`, { field: 'password', drop_previous: true });
  const third = await apply();
  assert.equal(third.previous, third.current);
  await assert.rejects(command('app', second.current, 'PING'), /WRONGPASS|closed/u);

  for (const [body, detail] of [
    [{ field: 'token' }, /name one of the generated fields: password/u],
    [{ minion: 'east/cache-1' }, /all minions share this value/u],
  ] as const)
    assert.match(String((await trySend('POST', `${pillar}/rotate`, body)).body.detail), detail);
});

test('OpenSSH reads a generated key', async () => {
  await createSharedPillar('backup', generate({ type: 'ssh-key' }), ['backup-1']);
  const pair = await fetchValue<{ private: string; public: string }>('backup-1', 'backup');
  const file = path.join(world.stack.dir, 'id_ed25519');
  await writeFile(file, pair.private, { mode: 0o600 });
  assert.equal((await run('ssh-keygen', ['-y', '-f', file])).stdout.trim(), pair.public);
});

const SSHD = '/usr/sbin/sshd';
const sshdSkipReason = process.getuid?.() !== 0 || !existsSync(SSHD) ? 'needs root and sshd' : false;

test('a generated key logs in over SSH, until it is rotated', { skip: sshdSkipReason }, async () => {
  const pillar = await createSharedPillar('login', generate({ type: 'ssh-key' }), ['login-1']);
  const read = () => fetchValue<{ private: string; public: string }>('login-1', 'login');
  const file = (name: string) => path.join(world.stack.dir, `ssh-${name}`);
  await mkdir('/run/sshd', { recursive: true });
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file('host')]);
  const settings = [
    `HostKey ${file('host')}`,
    `AuthorizedKeysFile ${file('allowed')}`,
    'StrictModes no',
    'UsePAM no',
  ];
  await writeFile(file('config'), `${settings.join('\n')}\n`);
  await writeFile(file('key'), (await read()).private, { mode: 0o600 });
  const logIn = async () => {
    await writeFile(file('allowed'), `${(await read()).public}\n`);
    // sshd serves this one connection over its standard streams, so it needs no port.
    const options = [
      `ProxyCommand=${SSHD} -i -f ${file('config')}`,
      'BatchMode=yes',
      'IdentitiesOnly=yes',
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
    ];
    const args = [
      '-F',
      '/dev/null',
      '-i',
      file('key'),
      ...options.flatMap((option) => ['-o', option]),
      'root@localhost',
      'echo in',
    ];
    return (await run('ssh', args)).stdout;
  };
  assert.match(await logIn(), /^in$/mu);
  await send('POST', `${pillar}/rotate`, {});
  await assert.rejects(logIn(), /Permission denied/u);
});

test('a schedule rotates a shared value', async () => {
  const pillar = await createSharedPillar('often', generate({ type: 'password', every: '1s' }), ['often-1']);
  const first = await fetchValue('often-1', 'often');
  await waitFor('the next password', async () => (await fetchValue('often-1', 'often')) !== first, {
    everyMs: 200,
  });
  // The next rotation may happen between the read and the write.
  await waitFor('the deletion', async () => (await trySend('DELETE', pillar)).status < 300);
});

test('each minion has its own value, which is rotated, moved and deleted with it', async () => {
  const pillar = await createSharedPillar(
    'agent',
    generate({ type: 'password', per: 'minion', previous: true }),
    ['a-1', 'a-2'],
  );
  await waitFor('the worker', async () => (await listMinionPillars('a-2')).length === 1);
  const read = (id: string, master?: string) => fetchValue<Pair>(id, 'agent', master);
  const firstPair = await read('a-1');
  const secondPair = await read('a-2');
  assert.notEqual(firstPair.current, secondPair.current);

  await send('POST', `${pillar}/rotate`, { minion: 'east/a-1' });
  assert.equal((await read('a-1')).previous, firstPair.current);
  assert.notEqual((await read('a-1')).current, firstPair.current);
  assert.deepEqual(await read('a-2'), secondPair);

  await send('POST', `${pillar}/rotate`, { drop_previous: true });
  await waitFor('the rotation', async () => (await read('a-2')).current !== secondPair.current);
  const rotated = await read('a-1');
  assert.equal(rotated.previous, rotated.current);

  const [minionPillar] = await listMinionPillars('a-1');
  assert.equal((await trySend('DELETE', `/pillars/${minionPillar?.pid}`)).status, 409);
  await send('POST', '/masters/east/minions/a-1/move', { master: 'west' });
  assert.deepEqual(await read('a-1', 'west'), rotated);
  await send('DELETE', '/masters/west/minions/a-1');
  assert.equal((await trySend('GET', `/pillars/${minionPillar?.pid}`)).status, 404);
});

test('a move keeps a value that only the new master has, and an overridden value is not rotated', async () => {
  const pillar = await createSharedPillar('late', generate({ type: 'password', per: 'minion' }), [
    'l-2',
    'l-3',
  ]);
  const before = [await fetchValue('l-2', 'late'), await fetchValue('l-3', 'late')];
  const override = await write.pillar(
    { tgt_type: 'minion', master: 'east', minion_id: 'l-2' },
    'late',
    'mine',
  );
  const findGeneratedPillar = async (id: string, master?: string) =>
    (await listMinionPillars(id, master)).find(({ name }) => name.startsWith('generated/'));
  const generatedPillar = await findGeneratedPillar('l-2');
  await send('POST', `${pillar}/rotate`, {});
  await waitFor('the rotation', async () => (await fetchValue('l-3', 'late')) !== before[1]);
  assert.deepEqual(await findGeneratedPillar('l-2'), generatedPillar);
  await write.remove(override.pid);

  await write.minion('east', 'l-1', []);
  await write.minion('west', 'l-1', ['late']);
  await fetchValue('l-1', 'late', 'west');
  await write.minion('west', 'l-1', []);
  await send('POST', '/masters/east/minions/l-1/move', { master: 'west' });
  assert.ok(await findGeneratedPillar('l-1', 'west'));
});

test('the worker generates values for imported minions, but not for an overridden recipe', async () => {
  await createSharedPillar('probe', generate({ type: 'password', per: 'minion' }), []);
  const records = [
    ...['p-1', 'p-2'].map((id) => ({ kind: 'minion', master: 'east', id, collections: ['probe'] })),
    { kind: 'pillar', tgt_type: 'minion', master: 'east', minion_id: 'p-1', name: 'probe', value: 'mine' },
  ];
  const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
  await world.api.stream('POST', '/import', { body, headers: { 'content-type': 'application/x-ndjson' } });
  await waitFor('the worker', async () => (await listMinionPillars('p-2')).length === 1);
  assert.deepEqual(
    (await listMinionPillars('p-1')).map(({ name }) => name),
    ['probe'],
  );
});

test("a new minion's first requests race with the worker, and all get the same certificate", async () => {
  const outline = generate({ type: 'certificate', per: 'minion', ca: 'internal' });
  const { pid } = await send('POST', '/pillars?force=true', { tgt_type: 'root', name: 'host', outline });
  try {
    const certificates = await Promise.all(
      Array.from({ length: 6 }, () => fetchValue<Tls>('new.example', 'host')),
    );
    assert.equal(new Set(certificates.map(({ key }) => key)).size, 1);
    assert.equal(new X509Certificate(certificates[0]?.cert ?? '').subjectAltName, 'DNS:new.example');
    assert.equal((await listMinionPillars('new.example')).length, 1);

    await send('POST', '/masters/east/minions/new.example/move', { id: 'newer.example' });
    const { cert } = await fetchValue<Tls>('newer.example', 'host');
    assert.equal(new X509Certificate(cert).subjectAltName, 'DNS:newer.example');

    // The minion contacts its new master before it is moved, so that master generates separate values for it.
    await send('PUT', `/pillars/${pid}/outline`, { outline: generate({ type: 'password', per: 'minion' }) });
    const password = await fetchValue('new.example', 'host');
    assert.notEqual(await fetchValue('new.example', 'host', 'west'), password);
    await send('POST', '/masters/east/minions/new.example/move', { master: 'west' });
    assert.equal(await fetchValue('new.example', 'host', 'west'), password);
  } finally {
    await send('DELETE', `/pillars/${pid}`);
  }
});

test('crypto-kms refuses the name of another minion, and the merge and health say so', async () => {
  const recipe = { type: 'certificate', per: 'minion', ca: 'internal', names: ['db-1.example'] };
  const pillar = await createSharedPillar('db', generate(recipe), ['db-1.example']);
  const refused = await trySend('PUT', `${pillar}/outline`, {
    outline: generate({ ...recipe, names: ['nope.org'] }),
  });
  assert.match(
    String(refused.body.detail),
    /^east\/db-1\.example would get no pillar: db: .* nope\.org .*--force/u,
  );
  await write.minion('east', 'db-2.example', ['db']);
  assert.ok((await requestPillar('db-1.example')).ok);
  const reply = await requestPillar('db-2.example');
  assert.match(
    reply.ok ? '' : reply.error.message,
    /^db: the CA internal does not allow the name db-1\.example/u,
  );
  const isReported = async () =>
    JSON.stringify(await send('GET', '/health')).includes('for east/db-2.example');
  await waitFor('the problem', isReported, { everyMs: 200 });

  const unknown = await trySend('PUT', `${pillar}/outline`, { outline: generate({ ...recipe, ca: 'none' }) });
  assert.match(String(unknown.body.detail), /names a CA that does not exist/u);
  const names = [['$', '{colonnade:host}.svc.example'].join(''), 'db.svc.example'];
  await send('PUT', `${pillar}/outline`, { outline: generate({ ...recipe, names }) });
  await waitFor('the new names', async () => {
    const { cert } = await fetchValue<Tls>('db-1.example', 'db');
    return new X509Certificate(cert).subjectAltName === 'DNS:db-1.svc.example, DNS:db.svc.example';
  });
  await waitFor('the end of the problem', async () => !(await isReported()), { everyMs: 200 });
});

test('a shared certificate is reissued by the write that changes its names', async () => {
  const recipe = (name: string) => generate({ type: 'certificate', ca: 'internal', names: [name] });
  const pillar = await createSharedPillar('shop', recipe('a.svc.example'), ['shop-1']);
  await send('PUT', `${pillar}/outline`, { outline: recipe('b.svc.example') });
  const { cert } = await fetchValue<Tls>('shop-1', 'shop');
  assert.equal(new X509Certificate(cert).subjectAltName, 'DNS:b.svc.example');
  assert.equal((await trySend('PUT', `${pillar}/outline`, { outline: recipe('shop.example') })).status, 422);
});

/** Connects two hosts that check each other's certificates. */
async function assertMutualTls(server: Tls, client: Tls): Promise<void> {
  await using listener = tls.createServer({ ...server, requestCert: true }, (socket) =>
    socket.end(String(socket.getPeerCertificate().subjectaltname)),
  );
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const { port } = listener.address() as AddressInfo;
  const socket = tls.connect({ ...client, host: '127.0.0.1', port, servername: 'left.example' });
  assert.equal(await text(socket), 'DNS:right.example');
}

test('two minions keep mutual TLS through a renewal and all three steps of a CA change', async () => {
  await send('POST', '/authorities', { name: 'mesh', hosts: ['east/*'] });
  const recipe = { type: 'certificate', per: 'minion', ca: 'mesh' };
  const pillar = await createSharedPillar('mesh', generate(recipe), ['left.example', 'right.example']);
  const read = async () => ({
    left: await fetchValue<Tls>('left.example', 'mesh'),
    right: await fetchValue<Tls>('right.example', 'mesh'),
  });
  const first = await read();
  let applied = first;
  const waitForNext = (description: string, previous: typeof first, part: keyof Tls) =>
    waitFor(description, async () => {
      const current = await read();
      return current.left[part] !== previous.left[part] && current.right[part] !== previous.right[part]
        ? current
        : undefined;
    });
  /** Either minion may apply its states first. */
  const apply = async (next: typeof first) => {
    await assertMutualTls(next.left, applied.right);
    await assertMutualTls(applied.left, next.right);
    await assertMutualTls(next.left, next.right);
    applied = next;
  };

  // A certificate that is valid for only seconds may expire before a slow machine has used it.
  await send('PUT', `${pillar}/outline`, { outline: generate({ ...recipe, valid: '3s' }) });
  const short = await waitForNext('short certificates', first, 'key');
  await waitForNext('their renewal', short, 'key');
  await send('PUT', `${pillar}/outline`, { outline: generate({ ...recipe, valid: '1d' }) });
  const isLongLived = ({ cert }: Tls) =>
    new X509Certificate(cert).validToDate.getTime() > Date.now() + 3_600_000;
  await waitFor('lasting certificates', async () => Object.values(await read()).every(isLongLived));
  await apply(await read());

  for (const state of ['trusting-new', 'signing-with-new', 'steady']) {
    assert.equal((await send('POST', '/authorities/mesh/rotate')).state, state);
    await apply(await waitForNext(state, applied, 'ca'));
  }
  await assert.rejects(
    assertMutualTls(first.left, applied.right),
    /unable to verify|self-signed|unable to get/u,
  );

  const file = (name: string) => path.join(world.stack.dir, name);
  for (const part of ['ca', 'cert'] as const) await writeFile(file(part), applied.left[part]);
  await run('openssl', ['verify', '-x509_strict', '-CAfile', file('ca'), file('cert')]);
});

test('the next step of a CA change is refused until every certificate has caught up with the previous one', async () => {
  await send('POST', '/authorities', { name: 'slow', hosts: ['east/*'] });
  const recipe = { type: 'certificate', per: 'minion', ca: 'slow' };
  const pillar = await createSharedPillar('slow', generate(recipe), ['slow-1']);
  await fetchValue('slow-1', 'slow');
  const outline = generate({ ...recipe, names: ['refused.example'] });
  await send('PUT', `${pillar}/outline?force=true`, { outline });
  await send('POST', '/authorities/slow/rotate');
  const { status, body } = await trySend('POST', '/authorities/slow/rotate');
  assert.equal(status, 409);
  assert.match(String(body.detail), /has not reached slow in collection slow for east\/slow-1/u);
});

type ExposedSecret = { name: string; field: string; why: string[]; command: string };
const fetchExposure = async (query: string) =>
  (await send('GET', `/exposure?${query}`)).items as ExposedSecret[];

test('a revealed field is exposed until a rotation drops it, even after a restore', async () => {
  const admin = generate({ type: 'password', previous: true });
  const pillar = await createSharedPillar('leak', { admin, other: { '!secret': 'unseen' } }, []);
  const { token } = await send('POST', '/tokens', { sub: 'eve', roles: ['secret-reader'] });
  await createApiClient(world.stack.api.url, String(token)).call('POST', `${pillar}/reveal?field=admin`);
  const listExposed = async () =>
    (await fetchExposure('user=eve')).map(({ why, command }) => `${why}: ${command}`);
  await waitFor('the reveal in the audit log', async () => (await listExposed()).length > 0);
  const row = 'revealed: colonnade pillar rotate leak --collection leak --field admin --drop-previous';
  assert.deepEqual(await listExposed(), [row]);
  const { clock } = await send('POST', `${pillar}/rotate`, { field: 'admin' });
  assert.deepEqual(await listExposed(), [row], 'it is still the previous value');
  await send('POST', `${pillar}/rotate`, { field: 'admin', drop_previous: true });
  assert.deepEqual(await listExposed(), []);
  await send('POST', `${pillar}/restore`, { tick: Number(clock) });
  assert.deepEqual(await listExposed(), []);
});

test("exposure, explain and history know a minion's former collections, even after it is deleted", async () => {
  await createSharedPillar('above', { key: { '!secret': 'one' }, mail: { '!secret-ref': 'used' } }, []);
  await createSharedPillar('later', { key: { '!secret': 'two' } }, []);
  for (const name of ['used', 'unused'])
    await send('POST', '/pillars', { tgt_type: 'root', name, hidden: true, outline: { '!secret': name } });
  await write.collection('below', 'above');
  await createSharedPillar('own', { key: generate({ type: 'password', per: 'minion' }) }, []);
  await write.minion('east', 'taken', ['below', 'own']);
  await fetchValue('taken', 'own');
  const minionQuery = 'master=east&minion_id=taken';
  const { clock, scopes } = await send('GET', `/explain?${minionQuery}`);
  const rotateCommand =
    'colonnade pillar rotate own --collection own --minion east/taken --field key --drop-previous';
  assert.ok((await fetchExposure(minionQuery)).some(({ command }) => command === rotateCommand));

  const minion = '/masters/east/minions/taken';
  const updateWithReason = (reason: string) =>
    world.api.send('PUT', minion, { collections: [] }, { ...IF_EXISTS, 'colonnade-reason': reason });
  for (const invalidReason of ['100%', 'a%0Ab', 'x'.repeat(1001)])
    assert.equal((await updateWithReason(invalidReason)).status, 400);
  assert.equal((await updateWithReason('Au%C3%9Fer Dienst')).status, 200);
  await send('PATCH', '/collections/below', { parent_id: 'later' });
  await send('DELETE', minion);

  const listExposed = async (query: string) =>
    (await fetchExposure(query))
      .map(({ name, why }) => `${name} ${why}`)
      .filter((row) => /^(above|later|u)/u.test(row));
  assert.deepEqual(await listExposed(minionQuery), ['above former-scope', 'used referred']);
  assert.ok((await listExposed(`${minionQuery}&collections=later`)).includes('later former-scope'));
  const pastExplanation = await send('GET', `/explain?${minionQuery}&at=${clock}`);
  assert.deepEqual([pastExplanation.scopes, pastExplanation.gaps], [scopes, []]);
  assert.match(
    String((await send('GET', `/explain?${minionQuery}&at=1`)).gaps),
    /minion east\/taken has no history/u,
  );
  const history = (await send('GET', `${minion}/history`)).items as Record<string, unknown>[];
  assert.deepEqual(
    history.map(({ op, collections, reason }) => [op, collections, reason]),
    [
      ['known', ['below', 'own'], undefined],
      ['update', [], 'Außer Dienst'],
      ['delete', [], undefined],
    ],
  );
});
