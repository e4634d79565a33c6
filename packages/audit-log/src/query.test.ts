import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRequest } from '@colonnade/audit';
import { OPERATIONS, RESULT_ANNOTATION, SUMMARY_ANNOTATION } from '@colonnade/contracts';
import { AUDIT_NOUNS, AUDIT_PHRASES, describeAuditAction } from '@colonnade/contracts/audit-sentences';
import { hasNeedle } from './needles.ts';
import type { ParsedEvent } from './parse-message.ts';
import { type AuditLogQuery, buildQueryNeedles, createEventMatcher } from './query.ts';
import { getEventOutcome, summarizeEvent } from './summarize.ts';

test('searching by user finds their own requests and requests that impersonate them', () => {
  const events = [
    { user: { username: 'jane' } },
    { user: { username: 'admin' }, impersonatedUser: { username: 'jane' } },
    { user: { username: 'admin' } },
    {},
  ] as unknown as ParsedEvent[];
  const matchUser = (user: string) => events.map(createEventMatcher({ user }));
  assert.deepEqual(matchUser('jane'), [true, true, false, false]);
  assert.deepEqual(matchUser('admin'), [false, true, true, false]);
});

function buildEvent(request: string, object: object = {}, annotations: object = {}, code = 200): ParsedEvent {
  const [verb, path = ''] = request.split(' ');
  const [resource, ...subresource] = path.split('/');
  const objectRef = {
    resource,
    ...(subresource.length > 0 && { subresource: subresource.join('/') }),
    ...object,
  };
  const requestURI = `/${resource}`;
  return { verb, requestURI, objectRef, annotations, responseStatus: { code } } as unknown as ParsedEvent;
}

/** A search parses only the lines that have one of its needles. */
function isFound(event: ParsedEvent, query: AuditLogQuery): boolean {
  const needles = buildQueryNeedles(query);
  const isParsed = needles === undefined || hasNeedle(Buffer.from(JSON.stringify(event)), needles);
  return isParsed && createEventMatcher(query)(event);
}

test('every action is found by the words that are printed for it', () => {
  const events = [
    ...[
      ...AUDIT_PHRASES.keys(),
      'identity.revoke identities',
      'key.rotate keys',
      'create pillars/restore',
    ].map((request) => buildEvent(request)),
    ...OPERATIONS.map(({ method, path }) => {
      const { verb, objectRef } = describeRequest({ method, route: path, params: {}, query: {} });
      return buildEvent(verb, { resource: '', ...objectRef });
    }).filter(({ objectRef }) => (objectRef as { subresource?: string }).subresource !== 'reveal'),
    buildEvent('update minions', {}, {}, 201),
    ...['rejected', 'withdrawn', 'proposed'].map((result) =>
      buildEvent('create proposals/close', {}, { [RESULT_ANNOTATION]: result }),
    ),
  ];
  for (const event of events) {
    const { action } = describeAuditAction({ ...summarizeEvent(event), ...getEventOutcome(event) });
    const [word = ''] = action.split(' ');
    for (const verb of [action, word, word.toUpperCase()])
      assert.ok(isFound(event, { verb }), `${verb}: ${action}`);
  }
});

test('a verb finds failed attempts too, but no other action', () => {
  for (const verb of ['send', 'sent']) {
    assert.ok(isFound(buildEvent('create inventories', {}, {}, 422), { verb }), verb);
    assert.ok(!isFound(buildEvent('create generations'), { verb }), verb);
  }
  assert.ok(isFound(buildEvent('create revocations'), { verb: 'revoked' }));
  assert.ok(!isFound(buildEvent('update minions', {}, {}, 201), { verb: 'create' }));
  assert.ok(!isFound(buildEvent('create pillars/reveal'), { verb: 'revealed' }));
});

test('every resource is found by the noun that is printed for it', () => {
  for (const [stored, noun] of AUDIT_NOUNS)
    for (const resource of noun === 'pillars' ? [] : [noun, noun.replace(/^the |s$/u, '')])
      for (const path of [stored, `services/${stored}`])
        assert.ok(isFound(buildEvent(`get ${path}`), { resource }), `${resource}: ${path}`);
  assert.ok(isFound(buildEvent('delete minions/inventory'), { resource: 'inventories' }));
  assert.ok(isFound(buildEvent('delete masters/tokens'), { resource: 'tokens' }));
  assert.ok(isFound(buildEvent('update services/webhook-secret'), { resource: 'webhook secret' }));
  assert.ok(!isFound(buildEvent('get identity/pillars'), { resource: 'pillars' }));
});

test('a name finds the minion or user that a summary is about', () => {
  const summarized = (request: string, summary: string) =>
    buildEvent(request, {}, { [SUMMARY_ANNOTATION]: summary });
  const inventory = summarized('create inventories', 'minion: m1/n2');
  for (const query of [{ name: 'm1/n2' }, { name: 'n2', resource: 'inventories' }, { namespace: 'm1' }])
    assert.ok(isFound(inventory, query), JSON.stringify(query));
  assert.ok(isFound(buildEvent('create inventories', { namespace: 'm1', name: 'n2' }), { name: 'm1/n2' }));
  for (const name of ['m2/n2', 'n', 'm1']) assert.ok(!isFound(inventory, { name }), name);
  for (const summary of ['user: bob', 'user: token/bob', 'user: bob, token: 9f2c41d07be3a658']) {
    assert.ok(isFound(summarized('create tokens', summary), { name: 'bob' }), summary);
    assert.ok(!isFound(summarized('create tokens', summary), { name: 'bo' }), summary);
  }
});
