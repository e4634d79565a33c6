// What a lone reader waits for: a compile through the real Salt module, and a service.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  auditSubject,
  kmsDecryptForMerger,
  kmsDecryptForWorkload,
  kmsReleaseBundleKeys,
} from '@colonnade/contracts';
import { type CountedStack, startCountedStack } from '@colonnade/test-support/counted-stack';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { startWorker } from '../bench/support/compile-workers.ts';
import { setUpSaltMaster } from '../bench/support/salt-master.ts';
import { createLookupSecret } from './lookup-secrets.ts';

const BRIDGE_REQUEST = [
  'redis FCALL colonnade_bridge_request',
  'redis BLPOP',
  'redis FCALL colonnade_replies',
];
const MERGER_RECORD = `sync ${auditSubject('pillar-merger')}`;
const PLAIN_MERGE = [...BRIDGE_REQUEST, MERGER_RECORD];
const NAMES = Array.from({ length: 20 }, (_, index) => `password_${index}`);
const resources = new AsyncDisposableStack();
let world: CountedStack;
let worker: Awaited<ReturnType<typeof startWorker>>;

before(async () => {
  world = resources.use(await startCountedStack());
  const credentials = await world.addMaster('m1');
  const write = createEstateWriter(world.api);
  await write.collection('web');
  await write.minion('m1', 'secrets', ['web']);
  await write.pillar({ tgt_type: 'root' }, 'port', 80);
  await write.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'password', 'hunter2', true);
  for (const name of NAMES) await createLookupSecret(world.api, name, { '!secret': name });

  const dir = path.join(world.stack.dir, 'salt');
  await mkdir(path.join(dir, 'pillars'), { recursive: true });
  await writeFile(path.join(dir, 'pillars/top.sls'), 'base: {lookups: [passwords]}');
  const lookups = NAMES.map((name) => `${name}: {{ salt['colonnade.secret']('${name}') }}`);
  await writeFile(path.join(dir, 'pillars/passwords.sls'), lookups.join('\n'));
  const minions = Object.fromEntries(
    ['plain', 'secrets', 'lookups'].map((id) => [id, { id, saltversion: '3008.4', os: 'Debian' }]),
  );
  const stack = { ...world.stack, redis: { ...world.stack.redis, port: world.redisPort } };
  const config = { ext_pillar: [{ colonnade: { budget_ms: 10_000 } }] };
  const master = await setUpSaltMaster(stack, credentials, { dir, minions, grains: [], config });
  worker = resources.use(await startWorker(master, path.join(dir, 'worker'), {}));
});
after(() => resources.disposeAsync());

const compile = (minion: string, expected: object) => async () =>
  assert.partialDeepStrictEqual((await worker.compile(minion)).pillar, { port: 80, ...expected });

test('a merge without secrets waits for one bridge request and one sync', () =>
  world.assertWaitsFor(PLAIN_MERGE, compile('plain', {})));

test('a merge with secrets adds one request to crypto-kms, which then stores the only record', () =>
  world.assertWaitsFor(
    [...BRIDGE_REQUEST, `nats ${kmsReleaseBundleKeys.subject}`, `sync ${auditSubject('crypto-kms')}`],
    compile('secrets', { password: 'hunter2' }),
  ));

test("a tree's 20 lookups add one bridge request, one request to crypto-kms and one sync", () =>
  world.assertWaitsFor(
    [...PLAIN_MERGE, ...BRIDGE_REQUEST, `nats ${kmsDecryptForMerger.subject}`, MERGER_RECORD],
    compile('lookups', Object.fromEntries(NAMES.map((name) => [name, name]))),
  ));

test("a service's read stores the records of its secrets along with that of its response", async () => {
  const { url, token } = await createExchangeTestClient(world.stack).register('shop', {});
  await world.api.call('PUT', '/services/shop', { collections: ['web'] }, { 'if-match': '*' });
  const apiRecord = `sync ${auditSubject('pillar-api')}`;
  await world.assertWaitsFor(
    [apiRecord, `nats ${kmsDecryptForWorkload.subject}`, `sync ${auditSubject('crypto-kms')}`, apiRecord],
    async () => {
      const response = await fetch(`${url}/identity/pillars`, {
        headers: { authorization: `Bearer ${token}` },
      });
      assert.match(await response.text(), /hunter2/u);
    },
  );
});
