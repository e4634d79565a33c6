import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRequest } from '@colonnade/audit';
import { OPERATIONS } from '@colonnade/contracts';
import { buildGenerateMarker, createMarker } from '@colonnade/value/outline';
import { describeAuditAction } from '../../contracts/src/audit/sentences.ts';
import { describeRelativeToShownValue, formatChange } from '../app/lib/changes.ts';
import { describeEntry, getLastWriteVerb, maskSealedFieldIds } from '../app/screens/activity/wording.ts';
import { describeChange } from '../app/screens/minion/change-note.ts';
import { describeMembershipOrMove } from '../app/screens/proposals/descriptions.ts';

const version = (op: string, value: Record<string, bigint>) => ({ op, name: 'nginx', value });

test('a note uses a bare "was" only for a value that the minion received', () => {
  const four = version('update', { workers: 4n });
  const five = version('update', { workers: 5n });
  const eight = version('create', { workers: 8n });
  const update = { ...five, previous: four };
  assert.equal(describeChange({ shown: five, layers: [five] }, update, 'web', true), 'workers was 4');
  const overridden = { shown: eight, layers: [eight, five] };
  assert.equal(
    describeChange({ ...overridden, isMerged: true }, update, 'web', true),
    'in web, workers was 4',
  );
  assert.equal(describeChange(overridden, eight, 'shop', true), 'workers was 5');
  // The lower layer was set to 5 only after it had been overridden.
  assert.equal(describeChange(overridden, eight, 'shop', false), 'new in shop');
});

test('the note for a deleted layer omits the fields that other layers provide', () => {
  const fullVersion = version('create', { port: 5432n, pool: 9n });
  const change = { op: 'delete', name: 'nginx', previous: version('create', { port: 6000n }) };
  assert.equal(
    describeChange({ shown: fullVersion, layers: [fullVersion] }, change, 'shop-2', true),
    'shop-2 had {"port": 6000}',
  );
});

test('the note for a rotation omits the unchanged recipe', () => {
  const buildGenerated = (made_at: string) => ({
    op: 'update',
    name: 'pin',
    outline: buildGenerateMarker(createMarker('!generate', { type: 'password' }), { made_at }),
  });
  const current = buildGenerated('2026-01-02T00:00:00.000Z');
  const previous = buildGenerated('2026-01-01T00:00:00.000Z');
  const describeRotation = (isLatest: boolean) =>
    describeChange({ shown: current, layers: [current] }, { ...current, previous }, 'db', isLatest);
  assert.equal(describeRotation(true), 'was a different generated value');
  assert.equal(describeRotation(false), 'in db, was a different generated value');
  const same = describeChange(
    { shown: current, layers: [current] },
    { ...current, previous: current },
    'db',
    true,
  );
  assert.doesNotMatch(same, /different/u);
});

test('a reference whose target changes is described by its path', () => {
  const buildResolved = (connections: bigint) => ({
    outline: { user: 'shop', connections: { '!ref': 'nginx:workers' } },
    fields: [
      { path: 'user', value: 'shop', is_secret: false, from: [] },
      { path: 'connections', value: connections, is_secret: false, from: [] },
    ],
  });
  assert.equal(formatChange(buildResolved(16n), buildResolved(2n)), 'connections: 16 → 2');
  assert.equal(
    describeRelativeToShownValue(buildResolved(16n), 'is now', buildResolved(2n)),
    'connections is now 2',
  );
  const buildWholeReference = (value: bigint) => ({
    outline: { '!ref': 'nginx:workers' },
    fields: [{ path: '', value, is_secret: false, from: [] }],
  });
  assert.equal(formatChange(buildWholeReference(16n), buildWholeReference(2n)), '16 → 2');
});

test('a note says what happened to a list item or a secret', () => {
  const two = { value: ['git', 'vim'] };
  const three = { value: ['git', 'vim', 'htop'] };
  assert.equal(describeRelativeToShownValue(two, 'was', three), 'removed htop');
  assert.equal(describeRelativeToShownValue(two, 'is now', three), 'added htop');
  assert.equal(
    describeRelativeToShownValue({ value: { tools: three.value } }, 'was', { value: { tools: two.value } }),
    'tools: added htop',
  );
  const sealed = (id: string) => ({ outline: { password: createMarker('!sealed', id) } });
  assert.equal(describeRelativeToShownValue(sealed('b'), 'was', sealed('a')), 'password: secret replaced');
});

test('a note skips the long prefix that two keys share', () => {
  const key = (end: string) => `ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAABAQ${end}`;
  assert.equal(
    describeRelativeToShownValue({ value: key('new') }, 'was', { value: key('old') }),
    'was …ABAQold',
  );
  assert.equal(
    formatChange({ value: { a: key('old') } }, { value: { a: key('new') } }),
    'a: …ABAQold → …ABAQnew',
  );
});

test('a note never claims that two versions of a whole secret differ', () => {
  const secret = (op: string) => ({ is_secret: true, op });
  assert.equal(describeRelativeToShownValue(secret('restore'), 'was', secret('delete')), 'was deleted');
  assert.equal(
    describeRelativeToShownValue(secret('restore'), 'was', secret('update')),
    'was a secret that may differ',
  );
  assert.equal(describeRelativeToShownValue(secret('delete'), 'was', secret('update')), 'was a secret');
  assert.equal(describeRelativeToShownValue({ value: 'unsealed' }, 'was', secret('create')), 'was a secret');
});

function describeCall(
  request: string,
  overrides: Partial<Parameters<typeof describeAuditAction>[0]> = {},
): string {
  const [method = '', route = ''] = request.split(' ');
  const params = Object.fromEntries([...route.matchAll(/:(\w+)/gu)].map(([, key]) => [key, 'N']));
  const { verb, objectRef } = describeRequest({ method, route, params, query: {} });
  const resource = [objectRef?.resource, objectRef?.subresource].filter(Boolean).join('/');
  const record = {
    kind: 'change',
    verb,
    resource,
    name: objectRef?.name ?? '',
    uri: route,
    status: 200,
  } as const;
  const { action, object, where, rest } = describeAuditAction({ ...record, ...overrides });
  return [action, object].filter(Boolean).join(' ') + where + rest;
}

test('an audit record is described in plain words', () => {
  const notes = { summary: 'minion: east/db-2', reason: '', minion: '' };
  for (const [actual, expected] of [
    [
      describeCall('POST /inventories', { name: 'inventory', status: 201, notes }),
      'sent an inventory (minion: east/db-2)',
    ],
    [describeCall('POST /inventories', { kind: 'failed' }), 'failed to send an inventory'],
    [describeCall('POST /inventories', { uri: '/import', name: 'db-2' }), 'created the inventory of db-2'],
    [describeCall('POST /authorities/:name/rotate'), 'rotated authority N'],
    [describeCall('PUT /repositories/:id'), 'changed repository N'],
    [describeCall('POST /collections', { kind: 'refused' }), 'was not allowed to create a collection'],
    [describeCall('POST /proposals/:id/apply'), 'applied proposal N'],
    [describeCall('POST /masters/:id/tokens', { status: 201 }), 'created a token for master N'],
    [describeCall('PUT /pillars/:pid/outline'), 'changed N'],
    [describeCall('POST /keys/:name/destroy'), 'destroyed a version of key N'],
    [
      describeCall('PUT /repositories/:id', { resource: 'ingresstlses/status' }),
      'changed the status of IngressTLS N',
    ],
    [describeCall('DELETE /sign-in'), 'signed out'],
    [describeCall('DELETE /health/services/:name'), 'retired the service N'],
    [
      describeCall('POST /keys/:name/undestroy', { verb: 'key.undestroy' }),
      'canceled the destruction of key N',
    ],
  ])
    assert.equal(actual, expected);
});

test('a write that did not simply happen is not described as a change', () => {
  const outcome = (result: string) => ({ outcome: { result, proposal: 'P', author: 'ann' } });
  const put = 'PUT /pillars/:pid/outline';
  assert.equal(describeCall(put, { status: 202, ...outcome('proposed') }), 'proposed to change N');
  assert.equal(
    describeCall(put, { kind: 'failed', ...outcome('held') }),
    'tried to change N, which needs approval',
  );
  assert.equal(describeCall(put, outcome('applied')), "applied ann's proposal to change N");
  assert.equal(describeCall('POST /proposals/:id/apply', outcome('applied')), "applied ann's proposal N");
});

test('no operation is described with a truncated plural or as "created the" followed by a verb', () => {
  for (const { name } of OPERATIONS) {
    assert.doesNotMatch(describeCall(name), /ie\b|^created the |undefined/u, name);
  }
});

test('a pillar that was only created is not described as changed, even without its history', () => {
  const monday = '2026-01-05T00:00:00.000Z';
  const tuesday = '2026-01-06T00:00:00.000Z';
  assert.equal(getLastWriteVerb({ created_at: monday, updated_at: monday }), 'created');
  assert.equal(getLastWriteVerb({ created_at: monday, updated_at: tuesday }), 'changed');
});

test('a move or a rename names both ends, whether the entry comes from the audit log or the pillar', () => {
  const buildVersion = (name: string, place: string) =>
    ({ op: 'move', name, place, pillarenv: place }) as const;
  const first = buildVersion('motd', 'db');
  const renamed = buildVersion('banner', 'db');
  const moved = buildVersion('banner', 'web-9');
  const formatEntry = (...args: Parameters<typeof describeEntry>) => {
    const { action, object, where } = describeEntry(...args);
    return `${action} ${object}${where}`;
  };
  const pillarEntry = { action: 'changed', object: 'banner', clock: 7 };
  for (const entry of [pillarEntry, { action: 'renamed', object: 'motd', isMove: true }])
    assert.equal(formatEntry(entry, renamed, first), 'renamed motd to banner in db');
  for (const entry of [pillarEntry, { action: 'moved', object: 'banner', place: 'db', isMove: true }])
    assert.equal(formatEntry(entry, moved, renamed), 'moved banner from db to web-9');
  assert.equal(formatEntry(pillarEntry, moved, first), 'moved motd from db to web-9 as banner');
  assert.equal(formatEntry({ ...pillarEntry, place: 'db' }), 'changed banner in db');
});

test('the feed shows a secret field as dots', () => {
  assert.equal(maskSealedFieldIds('{"key": !sealed d0dbfd556466}'), '{"key": ••••••••}');
});

test("a change to a minion's memberships is a sentence", () => {
  const describeMembership = (op: 'create' | 'update' | 'delete', before?: string[], after?: string[]) =>
    describeMembershipOrMove({
      op,
      kind: 'minion',
      scope: 'minion m/shop-2',
      path: 'collections',
      before,
      after,
    });
  assert.equal(describeMembership('update', ['web', 'cache'], ['web']), 'm/shop-2 leaves cache.');
  assert.equal(describeMembership('create', undefined, ['web']), 'm/shop-2 is added, and joins web.');
  assert.equal(describeMembership('delete', ['web']), 'm/shop-2 is deleted, and leaves web.');
  assert.match(describeMembership('update', ['a', 'b'], ['b', 'a']) ?? '', /in this order: b, a\.$/u);
});
