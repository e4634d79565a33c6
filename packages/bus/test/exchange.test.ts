import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connectExchange, renderExchangeAccounts } from '@colonnade/bus';
import { BUS_USERS, ENDPOINTS, eventSubject, serviceEventSubject } from '@colonnade/contracts';
import { isPermissionDenied } from '@colonnade/test-support/bus-refusal';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import {
  type ConnectionOptions,
  connect,
  type NatsConnection,
  nkeyAuthenticator,
} from '@nats-io/transport-node';
import { deriveExchangeUserKey, type InternalAccount } from '../src/exchange/keys.ts';

const key = crypto.randomUUID();
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { url: servers } = resources.use(await startTestNats({ configText: renderExchangeAccounts(key) }));
const exchange = resources.use(
  await connectExchange({
    servers,
    key,
    replicas: 1,
    attemptsS: [60, 60],
    logger: { info() {}, warn() {}, error() {} },
    authenticate: async (service, password) =>
      password === 'right' ? { service, enrolment: 'host' } : undefined,
    onPublication() {},
    fitness: undefined,
  }),
);
const open = async (options: ConnectionOptions) =>
  resources.adopt(await connect({ servers, reconnect: false, ...options }), (connection) =>
    connection.close(),
  );
const buildInternalLogin = (account: InternalAccount, exchangeKey: string = key) => ({
  authenticator: nkeyAuthenticator(deriveExchangeUserKey(exchangeKey, account).getSeed()),
});
const buildExternalUser = (user: string) => ({
  login: { user, pass: 'right' },
  publishes: [
    `colonnade.publish.v1.${user}`,
    `colonnade.inbox-info.v1.INBOX_${user}.${user}`,
    `$JS.API.CONSUMER.INFO.INBOX_${user}.${user}`,
    `$JS.API.CONSUMER.MSG.NEXT.INBOX_${user}.${user}`,
    `$JS.ACK.INBOX_${user}.${user}.1.1.1.1.0`,
  ],
  subscribes: [`_INBOX.${user}.x`],
});

/**
 * Written by hand so that any change in permissions shows up here. One service shares its name with a Colonnade user.
 */
const SERVICES = ['shop', 'shop-eu', 'pillar-api'];
const USERS = {
  ...Object.fromEntries(SERVICES.map((name) => [`the service ${name}`, buildExternalUser(name)])),
  AUTH: {
    login: buildInternalLogin('AUTH'),
    publishes: ['$SYS._INBOX.x'],
    subscribes: ['$SYS.REQ.USER.AUTH'],
  },
  SYS: {
    login: buildInternalLogin('SYS'),
    publishes: ['$SYS.REQ.ACCOUNT.OUTSIDE.CONNZ', '$SYS.REQ.SERVER.x.KICK', '$JS.API.SERVER.REMOVE'],
    subscribes: ['_INBOX.pillar-api.x'],
  },
};
const SUBJECTS = new Set([
  ...Object.values(USERS).flatMap(({ publishes, subscribes }) => [...publishes, ...subscribes]),
  ...SERVICES.flatMap((name) => [
    ...['event', 'dead', 'position'].map((kind) => `colonnade.inbox.v1.${name}.${kind}`),
    ...['CREATE', 'UPDATE', 'DELETE', 'PURGE', 'INFO', 'MSG.GET', 'MSG.DELETE'].map(
      (verb) => `$JS.API.STREAM.${verb}.INBOX_${name}`,
    ),
    ...['CREATE', 'DELETE', 'PAUSE'].map((verb) => `$JS.API.CONSUMER.${verb}.INBOX_${name}.${name}`),
    `$JS.API.DIRECT.GET.INBOX_${name}`,
    `$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.INBOX_${name}.${name}`,
  ]),
  '$JS.API.STREAM.NAMES',
  '$SYS.REQ.SERVER.PING',
  '$SYS.REQ.SERVER.x.RELOAD',
  'anything.else',
  eventSubject('pillar.created'),
  serviceEventSubject('shop', 'order.placed'),
  ...ENDPOINTS.map(({ subject }) => subject),
]);

async function listAllowedSubjects(
  nats: NatsConnection,
  subjects: Iterable<string>,
  attempt: (subject: string) => void,
) {
  const allowedSubjects = new Set<string>();
  for (const subject of subjects)
    if (!(await isPermissionDenied(nats, () => attempt(subject)))) allowedSubjects.add(subject);
  return allowedSubjects;
}

for (const [name, { login, publishes, subscribes }] of Object.entries(USERS)) {
  test(`${name} can use its own subjects and no other`, async () => {
    const nats = await open(login);
    assert.deepEqual(
      await listAllowedSubjects(nats, SUBJECTS, (subject) => nats.publish(subject)),
      new Set(publishes),
    );
    const subjectsWithWildcards = [...SUBJECTS, '>', '_INBOX.>', '_INBOX.*.x', 'colonnade.publish.v1.*'];
    assert.deepEqual(
      await listAllowedSubjects(nats, subjectsWithWildcards, (subject) =>
        nats.subscribe(subject, { callback() {} }),
      ),
      new Set(subscribes),
    );
  });
}

test('EXCHANGE can use its whole account, but cannot see logins or reach other users', async () => {
  const inboxes = await open(buildInternalLogin('EXCHANGE'));
  const namesake = await open(buildExternalUser('pillar-api').login);
  const subscriptions = [inboxes.subscribe('$SYS.REQ.USER.AUTH'), namesake.subscribe('_INBOX.pillar-api.>')];
  await Promise.all([inboxes.flush(), namesake.flush()]);
  await open(buildExternalUser('shop').login);
  await exchange.ping();
  await assert.rejects(
    inboxes.request('$SYS.REQ.ACCOUNT.OUTSIDE.CONNZ', '', { timeout: 30_000 }),
    /no responders/u,
  );
  await namesake.flush();
  assert.deepEqual(
    subscriptions.map((subscription) => subscription.getReceived()),
    [0, 0],
  );
});

test('a login without a known key is refused', async () => {
  for (const login of [
    {},
    buildInternalLogin('EXCHANGE', crypto.randomUUID()),
    ...BUS_USERS.map((user) => ({ user })),
  ])
    await assert.rejects(open(login), /Authorization/u);
});

test('copying a page again after a crash adds only its new events, in order', async () => {
  const inbox = exchange.getInbox('copied');
  await inbox.prepare('first');
  const ids = Array.from({ length: 60 }, (_, index) => `e${index}`);
  const events = ids.map((id) => ({ id, payload: id }));
  await (await inbox.openPosition()).write('a note is not an event');
  assert.equal(await inbox.readOldestAtMs(), undefined);
  await inbox.put(events.slice(0, 30));
  const oldestAtMs = await inbox.readOldestAtMs();
  await inbox.put(events);
  assert.equal(await inbox.readOldestAtMs(), oldestAtMs ?? 'a time');
  assert.deepEqual(
    (await inbox.take(100, 0)).map(({ payload }) => Buffer.from(payload).toString()),
    ids,
  );
});

test('a plain nak waits for the backoff of its attempt, and a nak with a delay waits for that delay', async () => {
  const inbox = exchange.getInbox('naks');
  await inbox.prepare('first');
  await inbox.put(['plain', 'delayed'].map((id) => ({ id, payload: id })));
  const nats = await open({ ...buildExternalUser('naks').login, inboxPrefix: '_INBOX.naks' });
  const consumer = await jetstream(nats).consumers.get('INBOX_naks', 'naks');
  const plain = await consumer.next();
  const delayed = await consumer.next();
  plain?.nak();
  delayed?.nak(1);
  const redelivery = await consumer.next();
  assert.deepEqual([redelivery?.string(), redelivery?.info.deliveryCount], ['delayed', 2]);
  assert.deepEqual(await inbox.take(10, 0), []);
  await redelivery?.ackAck();
  await waitFor('one event to be left', async () => (await inbox.readUsage()).events === 1);
});

test('preparing an inbox lifts its limit on unacknowledged events, and keeps them', async () => {
  const inbox = exchange.getInbox('limited');
  await inbox.prepare('first');
  const { consumers } = await jetstreamManager(await open(buildInternalLogin('EXCHANGE')));
  await consumers.update('INBOX_limited', 'limited', { max_ack_pending: 1 });
  await inbox.put(['bad', 'good'].map((id) => ({ id, payload: id })));
  const take = async () => (await inbox.take(1, 0)).map(({ payload }) => Buffer.from(payload).toString());
  assert.deepEqual(await take(), ['bad']);
  await inbox.prepare('first');
  assert.deepEqual(await take(), ['good']);
  assert.equal((await inbox.readUsage()).unacknowledged, 2);
});

test('a position is refused if another process has stored one since it was read', async () => {
  const inbox = exchange.getInbox('fenced');
  await inbox.prepare('first');
  for (const text of ['the first position', 'a later one']) {
    const stale = await inbox.openPosition();
    const current = await inbox.openPosition();
    await current.write('on the way');
    await current.write(text);
    await assert.rejects(stale.write('stale'), { code: 10071 });
    assert.equal(await inbox.readPosition(), text);
  }
});

test('an event that is on its way when a pull is canceled goes to the next pull', async () => {
  const inbox = exchange.getInbox('canceled');
  await inbox.prepare('first');
  await inbox.put([{ id: 'one', payload: '{}' }]);
  const cancel = new AbortController();
  const pendingTake = inbox.take(10, 30_000, cancel.signal);
  cancel.abort();
  assert.deepEqual(await pendingTake, []);
  assert.equal((await inbox.take(10, 30_000)).length, 1);
});

test('a listener hears when its own inbox is deleted', async () => {
  const notifications = new Set<string>();
  const inbox = exchange.getInbox('watched');
  await inbox.prepare('first');
  using _other = exchange.getInbox('other').watch(() => notifications.add('other'));
  using _own = inbox.watch((notification) => notifications.add(notification));
  await inbox.delete();
  await waitFor('the advisory', () => notifications.size > 0);
  assert.deepEqual([...notifications], ['reset']);
});
