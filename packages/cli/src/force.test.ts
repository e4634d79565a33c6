import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TypedApiClient } from '@colonnade/api-client';
import { defineCommand } from './command.ts';
import { loadCommands } from './commands.ts';
import { withForceOption } from './force.ts';
import type { Session } from './session.ts';

const COMMANDS = await loadCommands();

test('the commands that change pillars take --force', () => {
  const forceableCommands = COMMANDS.filter(({ options }) => 'force' in options).map(({ path }) =>
    path.join(' '),
  );
  for (const verb of 'create delete edit move purge rename replace restore seal set undo unseal'.split(' '))
    assert.ok(forceableCommands.includes(`pillar ${verb}`), verb);
  assert.ok(forceableCommands.includes('scope restore'));
  assert.ok(!forceableCommands.includes('pillar get'));
});

test("--force applies to a command's writes, not its reads", async () => {
  const command = withForceOption(
    defineCommand({
      path: 'pillar undo',
      summary: '',
      examples: [],
      calls: ['GET /pillars/:pid', 'DELETE /pillars/:pid'],
      async run({ api }) {
        await api().call('GET /pillars/:pid', { params: { pid: 'p' } });
        await api().call('DELETE /pillars/:pid', { params: { pid: 'p' } });
      },
    }),
  );
  const queries: unknown[] = [];
  const api = { call: async (_: string, { query }: { query?: unknown }) => void queries.push(query) };
  const session = { api: () => api as unknown as TypedApiClient } as Session;
  for (const force of [true, false]) await command.run(session, { args: {}, options: { force } });
  assert.deepEqual(queries, [undefined, { force: 'true' }, undefined, undefined]);
});

test('--force keeps the rest of a query', async () => {
  const command = withForceOption(
    defineCommand({
      path: 'pillar undo',
      summary: '',
      examples: [],
      calls: ['GET /pillars/:pid', 'DELETE /pillars/:pid'],
      async run({ api }) {
        await api().call('DELETE /pillars/:pid', { params: { pid: 'p' }, query: { other: 'kept' } as never });
      },
    }),
  );
  const queries: unknown[] = [];
  const api = { call: async (_: string, { query }: { query?: unknown }) => void queries.push(query) };
  await command.run({ api: () => api as unknown as TypedApiClient } as Session, {
    args: {},
    options: { force: true },
  });
  assert.deepEqual(queries, [{ other: 'kept', force: 'true' }]);
});
