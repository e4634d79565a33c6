import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommandInput } from '../command.ts';
import type { Session } from '../session.ts';
import { TLS_COMMANDS } from './tls.ts';

function buildReport(name: string, status: string, reason: string, message: string) {
  const conditions = [
    { type: 'Ready', status: 'True', reason: 'Rotated', message: '' },
    { type: 'Degraded', status, reason, message },
  ];
  return { name, generation: 1, observed_generation: 1, conditions };
}

test('the list warns of a rotation that is Ready but Degraded, and still exits with 0', async () => {
  const items = [
    buildReport('clean', 'False', 'AsExpected', ''),
    buildReport('common', 'True', 'ChainIncomplete', 'append the intermediate'),
  ];
  const notes: string[] = [];
  const session = {
    openInspector: async () => ({
      request: async () => ({ leader: 'one', items }),
      async [Symbol.asyncDispose]() {},
    }),
    out: { table: () => ({ async add() {} }), note: (text: string) => notes.push(text) },
  } as unknown as Session;
  const status = TLS_COMMANDS.find(({ path }) => path.join(' ') === 'tls status') ?? assert.fail();
  assert.equal(await status.run(session, { args: {}, options: {} } as CommandInput), 0);
  assert.deepEqual(notes, ['warning: common is Degraded (ChainIncomplete): append the intermediate']);
});
