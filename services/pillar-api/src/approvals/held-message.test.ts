import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { HeldError, type ProtectionRecord } from '@colonnade/estate-store';
import type { Attempt } from '../estate/pipeline-types.ts';
import { heldMessage } from './held-message.ts';

const CREATED = 10;
const PROPOSE = ['--propose', '--reason', 'Accept its inventories'];
const PROTECTIONS = ['prod', 'pay'].map(
  (id): ProtectionRecord => ({
    id,
    approvers: ['lead'],
    approvals: 1,
    trusted: [],
    onCall: [],
    tokens: [],
    createdTick: CREATED,
    tick: CREATED,
  }),
);

function refuse({ sub = 'sender', tick = 1, minion = 'web-1', heldBy = ['prod'] }): string {
  const records = [{ kind: 'inventory', master: 'm1', id: minion, after: {} }];
  const attempt = { actor: {}, offer: () => ({ records }) } as unknown as Attempt<unknown>;
  return heldMessage(new HeldError(heldBy), PROTECTIONS, attempt, { tokens: [{ id: 'ab12', sub, tick }] });
}

/** Returns the arguments that `colonnade` gets when the message's commands are pasted into a shell. */
function paste(message: string): string[] {
  const script = `colonnade() { printf '%s\\n' "$@"; }; ${message.split('have an admin run: ')[1]}`;
  return execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trimEnd().split('\n');
}

const trust = (protection: string, sub: string) => ['protection', 'trust', protection, `${sub}:inventories`];

test('each protection that holds an inventory gets a command', () => {
  assert.deepEqual(paste(refuse({ heldBy: ['pay'] })), [...trust('pay', 'sender'), ...PROPOSE]);
  assert.deepEqual(
    paste(refuse({ heldBy: ['prod', 'pay'] })),
    ['prod', 'pay'].flatMap((id) => [...trust(id, 'sender'), ...PROPOSE]),
  );
});

test('the command lists a token that is newer than the protection', () => {
  const expected = [...trust('prod', 'sender'), '--token', 'ab12', ...PROPOSE];
  assert.deepEqual(paste(refuse({ tick: CREATED + 1 })), expected);
});

test('names stay text in the message and in the command', () => {
  const name = "o'neil $(echo x) `echo y` $& *";
  const message = refuse({ sub: name, minion: name });
  assert.ok(message.startsWith(`the inventory of m1/${name} is held by the protection prod. `), message);
  assert.deepEqual(paste(message), [...trust('prod', name), ...PROPOSE]);
});

test('a user name that begins with a dash is not taken for an option', () => {
  const expected = ['protection', 'trust', ...PROPOSE, '--', 'prod', '-east:inventories'];
  assert.deepEqual(paste(refuse({ sub: '-east' })), expected);
});
