import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { HeldError, type ProtectionRecord } from '@colonnade/estate-store';
import type { GatedWrite } from '../estate/pipeline-types.ts';
import { describeHeldWrite } from './held-message.ts';

const CREATED_TICK = 10;
const PROPOSE_ARGS = ['--propose', '--reason', 'Accept its inventories'];
const PROTECTIONS = ['prod', 'pay'].map(
  (id): ProtectionRecord => ({
    id,
    approvers: ['lead'],
    approvals: 1,
    trusted: [],
    onCall: [],
    tokens: [],
    createdTick: CREATED_TICK,
    tick: CREATED_TICK,
  }),
);

function buildRefusal({ sub = 'sender', tick = 1, minion = 'web-1', heldBy = ['prod'] }): string {
  const records = [{ kind: 'inventory', master: 'm1', id: minion, after: {} }];
  const attempt = { actor: {}, offer: () => ({ records }) } as unknown as GatedWrite<unknown>;
  return describeHeldWrite(new HeldError(heldBy), PROTECTIONS, attempt, {
    tokens: [{ id: 'ab12', sub, tick }],
  });
}

/** Returns the arguments that `colonnade` gets when the message's commands are pasted into a shell. */
function pasteIntoShell(message: string): string[] {
  const script = `colonnade() { printf '%s\\n' "$@"; }; ${message.split('have an admin run: ')[1]}`;
  return execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trimEnd().split('\n');
}

const buildTrustArgs = (protection: string, sub: string) => [
  'protection',
  'trust',
  protection,
  `${sub}:inventories`,
];

test('each protection that holds an inventory gets a command', () => {
  assert.deepEqual(pasteIntoShell(buildRefusal({ heldBy: ['pay'] })), [
    ...buildTrustArgs('pay', 'sender'),
    ...PROPOSE_ARGS,
  ]);
  assert.deepEqual(
    pasteIntoShell(buildRefusal({ heldBy: ['prod', 'pay'] })),
    ['prod', 'pay'].flatMap((id) => [...buildTrustArgs(id, 'sender'), ...PROPOSE_ARGS]),
  );
});

test('the command lists a token that is newer than the protection', () => {
  const expected = [...buildTrustArgs('prod', 'sender'), '--token', 'ab12', ...PROPOSE_ARGS];
  assert.deepEqual(pasteIntoShell(buildRefusal({ tick: CREATED_TICK + 1 })), expected);
});

test('names stay text in the message and in the command', () => {
  const name = "o'neil $(echo x) `echo y` $& *";
  const message = buildRefusal({ sub: name, minion: name });
  assert.ok(message.startsWith(`the inventory of m1/${name} is held by the protection prod. `), message);
  assert.deepEqual(pasteIntoShell(message), [...buildTrustArgs('prod', name), ...PROPOSE_ARGS]);
});

test('a user name that begins with a dash is not taken for an option', () => {
  const expected = ['protection', 'trust', ...PROPOSE_ARGS, '--', 'prod', '-east:inventories'];
  assert.deepEqual(pasteIntoShell(buildRefusal({ sub: '-east' })), expected);
});
