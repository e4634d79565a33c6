import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENT_TYPES, EVENTS_SUBJECTS, eventSubject } from '../events/events.ts';
import { POSSIBLE_CONSUMERS } from './consumers.ts';
import { BUS_USERS } from './endpoints.ts';
import { allBusRights, busRights, ENDPOINTS, inboxPrefix, replyPrefixes } from './permissions.ts';

test('no two endpoints share a subject or a name', () => {
  assert.equal(new Set(ENDPOINTS.map((e) => e.subject)).size, ENDPOINTS.length);
  assert.equal(new Set(ENDPOINTS.map((e) => e.name)).size, ENDPOINTS.length);
});

test('a subject that names a caller is restricted to that caller', () => {
  const short = { api: 'pillar-api', merger: 'pillar-merger' } as const;
  for (const endpoint of ENDPOINTS) {
    const caller = short[endpoint.subject.split('.')[4] as keyof typeof short];
    if (caller !== undefined) assert.deepEqual(endpoint.callers, [caller], endpoint.subject);
  }
});

test('users read only their own inbox, and only the provisioner changes streams, except to make room', () => {
  for (const [user, rights] of allBusRights()) {
    const inboxes = rights.subscribe.filter((s) => s.startsWith('_INBOX'));
    assert.deepEqual(inboxes, [`${inboxPrefix(user)}.>`]);
    const api = rights.publish.filter(
      (s) => s.startsWith('$JS.API.STREAM') && !/\.(INFO|NAMES|LIST|MSG\.GET\.SHARED_FILES)(\.|$)/u.test(s),
    );
    if (user === 'pillar-api') assert.deepEqual(api, ['$JS.API.STREAM.PURGE.EVENTS_EXTERNAL']);
    else assert.equal(api.length > 0, user === 'provisioner', user);
  }
});

test('replies go to callers only', () => {
  for (const user of BUS_USERS) {
    const published = busRights(user).publish.filter((s) => s.startsWith('_INBOX.'));
    assert.deepEqual(
      published,
      replyPrefixes(user).map((p) => `${p}>`),
    );
  }
});

test('only the owner of a consumer can use it, and only to fetch, inspect and acknowledge', () => {
  for (const [user, rights] of allBusRights()) {
    const own = POSSIBLE_CONSUMERS.filter((c) => c.user === user);
    const acks = rights.publish.filter((s) => s.startsWith('$JS.ACK'));
    assert.deepEqual(
      acks,
      own.map(({ stream, durable }) => `$JS.ACK.${stream}.${durable}.>`),
    );
    const next = rights.publish.filter((s) => s.includes('.CONSUMER.MSG.NEXT.'));
    assert.equal(next.length, own.length);
    const changes = rights.publish.filter((s) => /\.CONSUMER\.(CREATE|DELETE|DURABLE)/u.test(s));
    assert.equal(changes.length > 0, user === 'provisioner', user);
  }
});

test('each event type has exactly one publisher, and nobody has a wildcard for events', () => {
  const prefix = EVENTS_SUBJECTS.slice(0, -1);
  const publishers = new Map<string, string>();
  for (const [user, { publish }] of allBusRights())
    for (const subject of publish.filter((one) => one.startsWith(prefix))) {
      assert.doesNotMatch(subject, /[*>]/u, `${user}: ${subject}`);
      assert.equal(publishers.get(subject), undefined, `${subject} is of two users`);
      publishers.set(subject, user);
    }
  assert.deepEqual(
    [...publishers].filter(([, user]) => user === 'pillar-api').map(([subject]) => subject),
    EVENT_TYPES.map(eventSubject),
  );
});
