import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRequest } from '@colonnade/audit';
import { createEventMatcher } from '@colonnade/audit-log';
import { listCommandApiOperations } from '../src/command.ts';
import { loadCommands } from '../src/index.ts';

/** Requests that a command sends although its `calls` don't name them. */
const FIELD_REQUESTS = [
  ...['replace', 'seal', 'unseal', 'set', 'edit'].map((verb) => `pillar ${verb}`),
  'secret replace',
].map((path) => ({ path, operation: 'PUT /pillars/:pid/outline' }));

/** The verb `reveal`, a second request or a summary finds these. */
const FOUND_OTHERWISE = /\/reveal$|^subscription secret:|^proposal approve:.*\/apply$|^review enable:/u;

function isFound(operation: string, verb: string): boolean {
  const [method = '', route = ''] = operation.split(' ');
  const request = describeRequest({ method, route, params: {}, query: {} });
  return createEventMatcher({ verb })({
    ...request,
    requestURI: route,
    responseStatus: { code: 200 },
  } as never);
}

test("an audit search for a command's verb finds the command's writes", async () => {
  const requests = (await loadCommands()).flatMap((command) =>
    listCommandApiOperations(command).map((operation) => ({ path: command.path.join(' '), operation })),
  );
  const missed = [...requests, ...FIELD_REQUESTS].filter(
    ({ path, operation }) =>
      !operation.startsWith('GET') && !isFound(operation, path.split(' ').at(-1) ?? ''),
  );
  assert.deepEqual(
    missed
      .map(({ path, operation }) => `${path}: ${operation}`)
      .filter((line) => !FOUND_OTHERWISE.test(line)),
    [],
  );
});

test('it finds no request that the command never sends', () => {
  assert.ok(isFound('PUT /pillars/:pid/outline', 'Replaced'));
  for (const operation of ['PUT /pillars/:pid', 'POST /pillars', 'PUT /masters/:id'])
    assert.ok(!isFound(operation, 'replace'), operation);
  assert.ok(!isFound('PUT /pillars/:pid/outline', 'constructor'));
});
