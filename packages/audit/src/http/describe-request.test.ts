import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { buildMergedPillarObjectRef, buildPillarObjectRef, toAuditAttributes } from '../event/request.ts';
import { describeRequest, getExplainRefFromBody, getPillarRefFromBody } from './describe-request.ts';

const CASES: readonly (readonly [
  request: string,
  route: string | undefined,
  verb: string,
  object: object | undefined,
])[] = [
  ['POST', '/pillars', 'create', { resource: 'pillars' }],
  ['GET', '/pillars/:pid', 'get', { resource: 'pillars', name: 'P', uid: 'P' }],
  ['PUT', '/pillars/:pid', 'update', { resource: 'pillars', name: 'P', uid: 'P' }],
  ['DELETE', '/pillars/:pid', 'delete', { resource: 'pillars', name: 'P', uid: 'P' }],
  [
    'GET',
    '/pillars/:pid/versions',
    'get',
    { resource: 'pillars', name: 'P', uid: 'P', subresource: 'versions' },
  ],
  [
    'POST',
    '/pillars/:pid/reveal',
    'create',
    { resource: 'pillars', name: 'P', uid: 'P', subresource: 'reveal' },
  ],
  ['POST', '/pillars/list', 'list', { resource: 'pillars' }],
  ['POST', '/pillars/search', 'list', { resource: 'pillars', subresource: 'search' }],
  ['GET', '/pillars/for-target', 'list', { resource: 'pillars', subresource: 'for-target' }],
  [
    'GET',
    '/pillars/:pid/versions/:tick',
    'get',
    { resource: 'pillars', name: 'P', uid: 'P', subresource: 'versions' },
  ],
  ['POST', '/import', 'create', { resource: 'pillars', subresource: 'import' }],
  ['GET', '/export', 'get', { resource: 'pillars', subresource: 'export' }],
  ['POST', '/scopes/restore', 'create', { resource: 'scopes', subresource: 'restore' }],
  ['GET', '/history/retention', 'get', { resource: 'history', subresource: 'retention' }],
  ['POST', '/tasks', 'create', { resource: 'tasks' }],
  ['POST', '/tasks/:task_id/state', 'create', { resource: 'tasks', name: 'I', subresource: 'state' }],
  ['GET', '/tasks/templates', 'list', { resource: 'tasktemplates' }],
  ['PUT', '/tasks/templates/:tpl_id', 'update', { resource: 'tasktemplates', name: 'I' }],
  [
    'GET',
    '/tasks/template/:tpl_id/with-defaults',
    'get',
    { resource: 'tasktemplates', name: 'I', subresource: 'with-defaults' },
  ],
  [
    'DELETE',
    '/masters/:master/minions/:id/inventory',
    'delete',
    { resource: 'minions', namespace: 'M', name: 'I', subresource: 'inventory' },
  ],
  [
    'POST',
    '/masters/:master/minions/:id/move',
    'create',
    { resource: 'minions', namespace: 'M', name: 'I', subresource: 'move' },
  ],
  ['POST', '/revocations', 'create', { resource: 'revocations' }],
  ['POST', '/keys/:name/rotate', 'create', { resource: 'keys', name: 'I', subresource: 'rotate' }],
  ['POST', '/generations', 'create', { resource: 'generations' }],
  ['GET', '/changes', 'watch', { resource: 'changes' }],
  ['GET', '/collections', 'list', { resource: 'collections' }],
  ['PATCH', '/collections/:id', 'patch', { resource: 'collections', name: 'I' }],
  ['GET', '/masters/:id', 'get', { resource: 'masters', name: 'I' }],
  ['POST', '/masters/:id/tokens', 'create', { resource: 'masters', name: 'I', subresource: 'tokens' }],
  ['DELETE', '/masters/:id/tokens/:jti', 'delete', { resource: 'masters', name: 'I', subresource: 'tokens' }],
  ['GET', '/masters/:master/minions', 'list', { resource: 'minions', namespace: 'M' }],
  ['PUT', '/masters/:master/minions/:id', 'update', { resource: 'minions', namespace: 'M', name: 'I' }],
  ['POST', '/tokens', 'create', { resource: 'tokens' }],
  ['DELETE', '/tokens/:id', 'delete', { resource: 'tokens', name: 'I' }],
  ['GET', '/explain', 'get', { resource: 'minions', namespace: 'M', name: 'W', subresource: 'explain' }],
  ['POST', '/explain/preview', 'get', { resource: 'minions', subresource: 'explain' }],
  ['GET', '/pillars/:pid/reach', 'get', { resource: 'pillars', name: 'P', uid: 'P', subresource: 'reach' }],
  ['GET', '/metrics', 'get', undefined],
  ['OPTIONS', undefined, 'options', undefined],
];

const params = { pid: 'P', id: 'I', tpl_id: 'I', task_id: 'I', name: 'I', master: 'M', jti: 'J' };
const query = { master: 'M', minion_id: 'W' };

describe('how API requests appear to a policy', () => {
  for (const [method, route, verb, object] of CASES) {
    test(`${method} ${route}: ${verb} ${JSON.stringify(object)}`, () => {
      const described = describeRequest({ method, route, params, query });
      assert.equal(described.verb, verb);
      assert.deepEqual(omitUndefined(described.objectRef), object);
    });
  }

  test('a preview refers to the minion named in its body', () => {
    const ref = getExplainRefFromBody({ master: 'M', minion_id: 'W', changes: [] });
    assert.deepEqual(omitUndefined(ref), {
      resource: 'minions',
      subresource: 'explain',
      namespace: 'M',
      name: 'W',
    });
    assert.deepEqual(omitUndefined(getExplainRefFromBody([7])), {
      resource: 'minions',
      subresource: 'explain',
    });
  });

  test("a pillar's namespace is its target type or its collection", () => {
    assert.equal(buildPillarObjectRef({ tgtType: 'root', tgtId: 'root', name: 'a' }).namespace, 'root');
    assert.equal(buildPillarObjectRef({ tgtType: 'minion', tgtId: 'web-1' }).namespace, 'minion');
    assert.equal(buildPillarObjectRef({ tgtType: 'collection', tgtId: 'root' }).namespace, 'collection:root');
    const createdRef = getPillarRefFromBody({ tgt_type: 'collection', collection_id: 'c1', name: 'x' });
    assert.deepEqual(omitUndefined(createdRef), {
      resource: 'pillars',
      namespace: 'collection:c1',
      name: 'x',
    });
    for (const body of [null, undefined, 'x', [], { tgt_type: 1n, name: {} }]) {
      assert.deepEqual(omitUndefined(getPillarRefFromBody(body)), { resource: 'pillars' });
    }
  });

  test('attributes have the colonnade group for a resource, and otherwise the path without its query', () => {
    const user = { username: 'a', groups: ['g'] };
    const merge = toAuditAttributes({
      verb: 'get',
      requestURI: '/x',
      user,
      objectRef: buildMergedPillarObjectRef('m1', 'web-1'),
    });
    assert.deepEqual(merge, {
      user: { name: 'a', groups: ['g'] },
      verb: 'get',
      isResource: true,
      apiGroup: 'colonnade',
      resource: 'minions',
      subresource: 'pillar',
      namespace: 'm1',
      name: 'web-1',
      path: '/x',
    });
    const url = toAuditAttributes({ verb: 'get', requestURI: '/metrics?a=1#b', user });
    assert.deepEqual([url.isResource, url.apiGroup, url.path], [false, '', '/metrics']);
  });
});

/** Drops undefined fields, as encoding would. */
function omitUndefined(ref: object | undefined): object | undefined {
  return ref === undefined
    ? ref
    : Object.fromEntries(Object.entries(ref).filter(([, value]) => value !== undefined));
}
