import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCompliance, type SaltStateResult } from './compliance.ts';

const expected = [
  { id: 'r/a', policy: 'merged:t', digest: '1' },
  { id: 'r/ab', policy: 'merged:t', digest: '2' },
  { id: 's/a', policy: 'merged:t', discarded: 'twice' },
];
const state = (id: string, result: boolean | null, name = '') => ({
  id,
  result,
  name,
  sls: 'colonnade.policies',
  comment: '',
});
const marker = state('policy merged:t', true, 'r/a@1 r/ab@2');

const CASES: [what: string, SaltStateResult[], string][] = [
  ['no run', [], 'missing missing'],
  [
    'a state of one directive fails',
    [marker, state('r/a x', true), state('r/ab x', false)],
    'applied failed',
  ],
  ['a state of the whole policy fails', [marker, state('/etc/x', false)], 'failed failed'],
  [
    'a state of another file fails',
    [marker, state('x', true), { ...state('y', false), sls: 'app' }],
    'applied applied',
  ],
  ['the run ends early', [marker, state('r/a x', false)], 'failed missing'],
  ['a change is only tested', [marker, state('r/a x', null)], 'missing applied'],
  ['the run had other parameters', [{ ...marker, name: 'r/a@1 r/ab@0' }], 'applied missing'],
];

for (const [label, states, statuses] of CASES) {
  test(label, () => {
    assert.equal(
      checkCompliance(expected, states)
        .map(({ status }) => status)
        .join(' '),
      `${statuses} discarded`,
    );
  });
}
