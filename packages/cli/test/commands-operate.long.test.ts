import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, describe } from 'node:test';
import { connectBus } from '@colonnade/bus';
import { auditDeadSubject, auditSubject, encode, startCall, zDeadLetter } from '@colonnade/contracts';
import {
  createBundledCli,
  getStackEnv,
  MODES,
  type TestCli,
  testSteps,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { MongoClient } from 'mongodb';
import { EVENT_STEPS } from './steps/events.ts';
import { OPERATE_STEPS } from './steps/operate.ts';

const skip = await skipWithoutMongo();

/** Creates a database with one document in Salt.Box's format. */
async function createSaltBoxDatabase(
  cli: TestCli,
  resources: AsyncDisposableStack,
  captured: Record<string, string>,
): Promise<void> {
  if (skip !== false) return;
  const mongo = resources.use(await startTestMongo());
  const { url, user, password } = mongo;
  for (const mode of MODES) {
    const database = mongo.freshDatabase();
    const auth = user === undefined ? {} : { auth: { username: user, password: password ?? '' } };
    await using client = new MongoClient(url, auth);
    const pillar = {
      tgt_type: 'root',
      tgt_id: 'root',
      name: 'a',
      pillarenv: 'base',
      value: 1,
      is_secret: false,
    };
    await client
      .db(database)
      .collection('pillars')
      .insertOne({ ...pillar, created_by: 'eve' });
    const [hosts = '', options = ''] = url.split('/?');
    captured[`mongo-${mode}`] =
      `${hosts.replace(/\/$/u, '')}/${database}${options === '' ? '' : `?${options}`}`;
  }
  if (user === undefined) return;
  captured.mongoUser = user;
  captured.mongoPassword = await writePrivateFile(cli.dir, 'mongo-password', password ?? '');
}

const POISON =
  '{"apiVersion":"audit.k8s.io/v1","auditID":"poison-1","kind":"Event","level":"None","stage":"Panic"}';

/** Writes a dead letter the way audit-sink does. */
async function writeDeadLetter({ stack }: TestStack): Promise<void> {
  await using sink = await connectBus({
    servers: stack.nats.url,
    user: 'audit-sink',
    nkeySeed: stack.secrets.busNkeys['audit-sink'].seed,
    name: 'test',
    logger: { info: () => {}, warn: () => {}, error: () => {} },
  });
  const letter = {
    reason: 'refused_by_webhook',
    detail: 'HTTP 422',
    seq: 7,
    subject: auditSubject('pillar-api'),
    payload_b64: Buffer.from(POISON).toString('base64'),
  } as const;
  const message = {
    subject: auditDeadSubject('webhook'),
    msgId: 'test',
    payload: encode(zDeadLetter, letter),
  };
  await sink.publishDurable(message, startCall(5000));
}

/** Publishes an event from an outside service that its schema rejects. */
async function publishBadEvent({ api }: TestStack): Promise<void> {
  const call = async (method: string, url: string, body: unknown, token?: string) =>
    toPlain(
      (await api.send(method, url, fromPlain(body), token ? { authorization: `Bearer ${token}` } : {}))
        .value ?? null,
    ) as { token: string; status: number };
  const schema = { properties: { total: { type: 'integer' } } };
  await call('POST', '/services', { id: 'shop', types: [{ type: 'order.placed', schema }] });
  const { token: enrollmentToken } = await call('POST', '/services/shop/enrolments', {});
  const { token } = await call('POST', '/identity/enrol', {}, enrollmentToken);
  const event = { id: '1', type: 'order.placed', data: { total: 'much' } };
  assert.equal((await call('POST', '/events', event, token)).status, 422);
  await call('POST', '/events', { ...event, data: { total: 1 } }, token);
}

describe('operations commands', () => {
  const resources = new AsyncDisposableStack();
  const captured: Record<string, string> = {};
  let cli: TestCli;
  before(async () => {
    const stack: TestStack = resources.use(await startTestStack({ exchangePort: 0 }));
    await createEstateWriter(stack.api).pillar({ tgt_type: 'root' }, 'motd', 'hello');
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    const webhook = resources.use(await startFakeWebhook());
    captured.webhook = await writeKubeconfig(cli.dir, { server: webhook.url });
    captured.url = stack.stack.api.url;
    captured.tokenFile = path.join(stack.stack.dir, 'secrets', 'admin-token');
    captured.store = stack.stack.storePath;
    await createSaltBoxDatabase(cli, resources, captured);
    await writeDeadLetter(stack);
    await publishBadEvent(stack);
    await waitFor('the record of the write', async () => {
      const { stdout } = await cli.pipe(['audit', 'find', '--verb', 'create', '--resource', 'pillars']);
      return stdout.includes('ResponseComplete');
    });
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, [...OPERATE_STEPS, ...EVENT_STEPS], {
    captured: (mode) => ({ ...captured, mongo: captured[`mongo-${mode}`] ?? '' }),
    skip: ({ command }) => (command === 'adopt' ? skip : false),
  });
});
