import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRequest } from '@colonnade/audit';
import { OPERATIONS } from '@colonnade/contracts';
import { markerOf, withState } from '@colonnade/value/outline';
import { describeAction } from '../../packages/api-client/src/audit-sentences.ts';
import { contrast, showChange } from '../../packages/console/app/lib/changes.ts';
import { maskSealed, verbOfPillar, wordEntry } from '../../packages/console/app/screens/activity/wording.ts';
import { describeChange } from '../../packages/console/app/screens/minion/note.ts';
import { describeInWords } from '../../packages/console/app/screens/proposals/words.ts';

const version = (op: string, value: Record<string, bigint>) => ({ op, name: 'nginx', value });

test('a note uses a bare "was" only for a value that the minion received', () => {
  const [four, five, eight] = [
    version('update', { workers: 4n }),
    version('update', { workers: 5n }),
    version('create', { workers: 8n }),
  ];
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
  const whole = version('create', { port: 5432n, pool: 9n });
  const change = { op: 'delete', name: 'nginx', previous: version('create', { port: 6000n }) };
  assert.equal(
    describeChange({ shown: whole, layers: [whole] }, change, 'shop-2', true),
    'shop-2 had {"port": 6000}',
  );
});

test('the note for a rotation omits the unchanged recipe', () => {
  const made = (made_at: string) => ({
    op: 'update',
    name: 'pin',
    outline: withState(markerOf('!generate', { type: 'password' }), { made_at }),
  });
  const [now, previous] = [made('2026-01-02T00:00:00.000Z'), made('2026-01-01T00:00:00.000Z')];
  const note = (isLatest: boolean) =>
    describeChange({ shown: now, layers: [now] }, { ...now, previous }, 'db', isLatest);
  assert.equal(note(true), 'was a different generated value');
  assert.equal(note(false), 'in db, was a different generated value');
  const same = describeChange({ shown: now, layers: [now] }, { ...now, previous: now }, 'db', true);
  assert.doesNotMatch(same, /different/u);
});

test('a reference whose target changes is described by its path', () => {
  const resolved = (connections: bigint) => ({
    outline: { user: 'shop', connections: { '!ref': 'nginx:workers' } },
    fields: [
      { path: 'user', value: 'shop', is_secret: false, from: [] },
      { path: 'connections', value: connections, is_secret: false, from: [] },
    ],
  });
  assert.equal(showChange(resolved(16n), resolved(2n)), 'connections: 16 → 2');
  assert.equal(contrast(resolved(16n), 'is now', resolved(2n)), 'connections is now 2');
  const whole = (value: bigint) => ({
    outline: { '!ref': 'nginx:workers' },
    fields: [{ path: '', value, is_secret: false, from: [] }],
  });
  assert.equal(showChange(whole(16n), whole(2n)), '16 → 2');
});

test('a note says what happened to a list item or a secret', () => {
  const [two, three] = [{ value: ['git', 'vim'] }, { value: ['git', 'vim', 'htop'] }];
  assert.equal(contrast(two, 'was', three), 'removed htop');
  assert.equal(contrast(two, 'is now', three), 'added htop');
  assert.equal(
    contrast({ value: { tools: three.value } }, 'was', { value: { tools: two.value } }),
    'tools: added htop',
  );
  const sealed = (id: string) => ({ outline: { password: markerOf('!sealed', id) } });
  assert.equal(contrast(sealed('b'), 'was', sealed('a')), 'password: secret replaced');
});

test('a note skips the long prefix that two keys share', () => {
  const key = (end: string) => `ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAABAQ${end}`;
  assert.equal(contrast({ value: key('new') }, 'was', { value: key('old') }), 'was …ABAQold');
  assert.equal(
    showChange({ value: { a: key('old') } }, { value: { a: key('new') } }),
    'a: …ABAQold → …ABAQnew',
  );
});

test('a note never claims that two versions of a whole secret differ', () => {
  const secret = (op: string) => ({ is_secret: true, op });
  assert.equal(contrast(secret('restore'), 'was', secret('delete')), 'was deleted');
  assert.equal(contrast(secret('restore'), 'was', secret('update')), 'was a secret that may differ');
  assert.equal(contrast(secret('delete'), 'was', secret('update')), 'was a secret');
  assert.equal(contrast({ value: 'unsealed' }, 'was', secret('create')), 'was a secret');
});

function tell(request: string, more: Partial<Parameters<typeof describeAction>[0]> = {}): string {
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
  const { deed, object, where, rest } = describeAction({ ...record, ...more });
  return [deed, object].filter(Boolean).join(' ') + where + rest;
}

test('an audit record is described in plain words', () => {
  const notes = { summary: 'minion: east/db-2', reason: '', minion: '' };
  for (const [told, expected] of [
    [
      tell('POST /inventories', { name: 'inventory', status: 201, notes }),
      'sent an inventory (minion: east/db-2)',
    ],
    [tell('POST /inventories', { kind: 'failed' }), 'failed to send an inventory'],
    [tell('POST /inventories', { uri: '/import', name: 'db-2' }), 'created the inventory of db-2'],
    [tell('POST /authorities/:name/rotate'), 'rotated authority N'],
    [tell('PUT /repositories/:id'), 'changed repository N'],
    [tell('POST /collections', { kind: 'refused' }), 'was not allowed to create a collection'],
    [tell('POST /proposals/:id/apply'), 'applied proposal N'],
    [tell('POST /masters/:id/tokens', { status: 201 }), 'created a token for master N'],
    [tell('PUT /pillars/:pid/outline'), 'changed N'],
    [tell('POST /keys/:name/destroy'), 'destroyed a version of key N'],
    [
      tell('PUT /repositories/:id', { resource: 'ingresstlses/status' }),
      'changed the status of IngressTLS N',
    ],
    [tell('DELETE /sign-in'), 'signed out'],
    [tell('DELETE /health/services/:name'), 'retired the service N'],
    [tell('POST /keys/:name/undestroy', { verb: 'key.undestroy' }), 'canceled the destruction of key N'],
  ])
    assert.equal(told, expected);
});

test('a write that did not simply happen is not described as a change', () => {
  const outcome = (result: string) => ({ outcome: { result, proposal: 'P', author: 'ann' } });
  const put = 'PUT /pillars/:pid/outline';
  assert.equal(tell(put, { status: 202, ...outcome('proposed') }), 'proposed to change N');
  assert.equal(tell(put, { kind: 'failed', ...outcome('held') }), 'tried to change N, which needs approval');
  assert.equal(tell(put, outcome('applied')), "applied ann's proposal to change N");
  assert.equal(tell('POST /proposals/:id/apply', outcome('applied')), "applied ann's proposal N");
});

test('no operation is described with a truncated plural or as "created the" followed by a verb', () => {
  for (const { name } of OPERATIONS) {
    assert.doesNotMatch(tell(name), /ie\b|^created the |undefined/u, name);
  }
});

test('a pillar that was only created is not described as changed, even without its history', () => {
  const [monday, tuesday] = ['2026-01-05T00:00:00.000Z', '2026-01-06T00:00:00.000Z'];
  assert.equal(verbOfPillar({ created_at: monday, updated_at: monday }), 'created');
  assert.equal(verbOfPillar({ created_at: monday, updated_at: tuesday }), 'changed');
});

test('a move or a rename names both ends, whether the entry comes from the audit log or the pillar', () => {
  const at = (name: string, place: string) => ({ op: 'move', name, place, pillarenv: place }) as const;
  const [first, renamed, moved] = [at('motd', 'db'), at('banner', 'db'), at('banner', 'web-9')];
  const say = (...given: Parameters<typeof wordEntry>) => {
    const { deed, object, where } = wordEntry(...given);
    return `${deed} ${object}${where}`;
  };
  const ofPillar = { deed: 'changed', object: 'banner', clock: 7 };
  for (const entry of [ofPillar, { deed: 'renamed', object: 'motd', isMove: true }])
    assert.equal(say(entry, renamed, first), 'renamed motd to banner in db');
  for (const entry of [ofPillar, { deed: 'moved', object: 'banner', place: 'db', isMove: true }])
    assert.equal(say(entry, moved, renamed), 'moved banner from db to web-9');
  assert.equal(say(ofPillar, moved, first), 'moved motd from db to web-9 as banner');
  assert.equal(say({ ...ofPillar, place: 'db' }), 'changed banner in db');
});

test('the feed shows a secret field as dots', () => {
  assert.equal(maskSealed('{"key": !sealed d0dbfd556466}'), '{"key": ••••••••}');
});

test("a change to a minion's memberships is a sentence", () => {
  const say = (op: 'create' | 'update' | 'delete', before?: string[], after?: string[]) =>
    describeInWords({ op, kind: 'minion', scope: 'minion m/shop-2', path: 'collections', before, after });
  assert.equal(say('update', ['web', 'cache'], ['web']), 'm/shop-2 leaves cache.');
  assert.equal(say('create', undefined, ['web']), 'm/shop-2 is added, and joins web.');
  assert.equal(say('delete', ['web']), 'm/shop-2 is deleted, and leaves web.');
  assert.match(say('update', ['a', 'b'], ['b', 'a']) ?? '', /in this order: b, a\.$/u);
});
