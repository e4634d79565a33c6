import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ESTATE_EVENT_TYPES, EVENTS_SUBJECTS, eventSubject } from '../events/events.ts';
import { POSSIBLE_CONSUMERS } from './consumers.ts';
import { BUS_USERS } from './endpoints.ts';
import {
  ENDPOINTS,
  getAllBusPermissions,
  getBusPermissions,
  inboxPrefix,
  listReplyPrefixes,
} from './permissions.ts';

test('no two endpoints share a subject or a name', () => {
  assert.equal(new Set(ENDPOINTS.map((endpoint) => endpoint.subject)).size, ENDPOINTS.length);
  assert.equal(new Set(ENDPOINTS.map((endpoint) => endpoint.name)).size, ENDPOINTS.length);
});

test('a subject that names a caller is restricted to that caller', () => {
  const usersByShortName = { api: 'pillar-api', merger: 'pillar-merger' } as const;
  for (const endpoint of ENDPOINTS) {
    const caller = usersByShortName[endpoint.subject.split('.')[4] as keyof typeof usersByShortName];
    if (caller !== undefined) assert.deepEqual(endpoint.callers, [caller], endpoint.subject);
  }
});

test('users read only their own inbox, and only the provisioner changes streams, except to make room', () => {
  for (const [user, permissions] of getAllBusPermissions()) {
    const inboxes = permissions.subscribe.filter((subject) => subject.startsWith('_INBOX'));
    assert.deepEqual(inboxes, [`${inboxPrefix(user)}.>`]);
    const api = permissions.publish.filter(
      (subject) =>
        subject.startsWith('$JS.API.STREAM') &&
        !/\.(INFO|NAMES|LIST|MSG\.GET\.SHARED_FILES)(\.|$)/u.test(subject),
    );
    if (user === 'pillar-api') assert.deepEqual(api, ['$JS.API.STREAM.PURGE.EVENTS_EXTERNAL']);
    else assert.equal(api.length > 0, user === 'provisioner', user);
  }
});

test('replies go to callers only', () => {
  for (const user of BUS_USERS) {
    const published = getBusPermissions(user).publish.filter((subject) => subject.startsWith('_INBOX.'));
    assert.deepEqual(
      published,
      listReplyPrefixes(user).map((prefix) => `${prefix}>`),
    );
  }
});

test('only the owner of a consumer can use it, and only to fetch, inspect and acknowledge', () => {
  for (const [user, permissions] of getAllBusPermissions()) {
    const ownConsumers = POSSIBLE_CONSUMERS.filter((consumer) => consumer.user === user);
    const acks = permissions.publish.filter((subject) => subject.startsWith('$JS.ACK'));
    assert.deepEqual(
      acks,
      ownConsumers.map(({ stream, durable }) => `$JS.ACK.${stream}.${durable}.>`),
    );
    const fetches = permissions.publish.filter((subject) => subject.includes('.CONSUMER.MSG.NEXT.'));
    assert.equal(fetches.length, ownConsumers.length);
    const changes = permissions.publish.filter((subject) =>
      /\.CONSUMER\.(CREATE|DELETE|DURABLE)/u.test(subject),
    );
    assert.equal(changes.length > 0, user === 'provisioner', user);
  }
});

test('each event type has exactly one publisher, and nobody has a wildcard for events', () => {
  const prefix = EVENTS_SUBJECTS.slice(0, -1);
  const publishers = new Map<string, string>();
  for (const [user, { publish }] of getAllBusPermissions())
    for (const subject of publish.filter((candidate) => candidate.startsWith(prefix))) {
      assert.doesNotMatch(subject, /[*>]/u, `${user}: ${subject}`);
      assert.equal(publishers.get(subject), undefined, `${subject} is of two users`);
      publishers.set(subject, user);
    }
  assert.deepEqual(
    [...publishers].filter(([, user]) => user === 'pillar-api').map(([subject]) => subject),
    ESTATE_EVENT_TYPES.map(eventSubject),
  );
});
