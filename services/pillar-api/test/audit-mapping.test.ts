import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRequest } from '@colonnade/audit';
import { OPERATIONS, type Operation } from '@colonnade/contracts';

/** Routes that involve no estate resource. Policies match them by URL. */
const NO_RESOURCE = new Set(['GET /whoami', 'GET /limits']);

const routes: readonly Operation[] = OPERATIONS;

test('every route maps to a resource, apart from the listed exceptions', () => {
  const unmappedRoutes = routes.filter(
    ({ method, path: url }) =>
      describeRequest({ method, route: url, params: {}, query: {} }).objectRef === undefined,
  );
  assert.deepEqual(new Set(unmappedRoutes.map(({ method, path: url }) => `${method} ${url}`)), NO_RESOURCE);
});

/** Read-only requests that have a body. */
const READS_WITH_BODY = [
  'POST /pillars/list',
  'POST /pillars/search',
  'POST /explain/preview',
  'POST /minions/preview',
  'POST /pillars/preview',
  'POST /collections/:id/rule/preview',
  'POST /estate-files/plan',
];
/** A subscriber reads its own inbox. */
const INBOX_ROUTES = ['POST /events/next', 'POST /events/ack', 'POST /events/reject', 'POST /events/delay'];
/** Reads that expose a secret, a credential, the holders of credentials, or the whole estate. */
const READS_WITH_FLOOR = [
  'GET /tokens',
  'GET /revocations',
  'GET /export',
  'GET /estate-files',
  'GET /audit',
  'GET /exposure',
  'GET /pillars/:pid/exposure',
  'GET /pillars/:pid/access',
  'GET /identity/pillars',
  'GET /identity/minions/:id/pillars',
];

test('every route that changes something has a minimum audit level', () => {
  const listRouteNames = (predicate: (route: (typeof routes)[number]) => boolean) =>
    routes.filter(predicate).map(({ method, path: url }) => `${method} ${url}`);
  const writesWithoutFloor = listRouteNames(({ method, floor }) => method !== 'GET' && !floor);
  assert.deepEqual(writesWithoutFloor.toSorted(), [...READS_WITH_BODY, ...INBOX_ROUTES].toSorted());
  const reads = listRouteNames(({ method, floor }) => method === 'GET' && floor);
  assert.deepEqual(reads.toSorted(), READS_WITH_FLOOR.toSorted());
});
