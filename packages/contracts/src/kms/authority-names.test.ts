import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minionEnv } from '../pillars/pillarenv.ts';
import { resolveCertificateNames } from './authority-names.ts';

const ca = { name: 'internal', hosts: ['east/*.example', 'lab/*'], names: ['*.svc.example', '10.0.*.1'] };
const minionContext = (master: string, id: string) => ({ pillarenv: minionEnv(id, master) });

test("a certificate may carry its own minion's ID and names that the CA allows", () => {
  assert.deepEqual(resolveCertificateNames(ca, undefined, minionContext('east', 'web.example')), [
    'web.example',
  ]);
  const names = ['DB.svc.example', '10.0.7.1'];
  assert.deepEqual(resolveCertificateNames(ca, names, { pillarenv: 'base' }), names);
});

for (const [label, names, context, message] of [
  ['the id of another minion', ['db.example'], minionContext('east', 'web.example'), /does not allow/u],
  ['an id under another master', undefined, minionContext('west', 'web.example'), /does not allow/u],
  ['an id in a shared place', ['web.example'], { pillarenv: 'base' }, /does not allow/u],
  [
    'a name that only contains an allowed one',
    ['a.svc.example.org'],
    minionContext('lab', 'a'),
    /does not allow/u,
  ],
  ['an id that only `names` allows', undefined, minionContext('west', 'shop.svc.example'), /does not allow/u],
  ['an id that is a wildcard', undefined, minionContext('lab', '*.example'), /wildcard/u],
  ['no name', undefined, { pillarenv: 'base' }, /needs names/u],
] as const)
  test(`rejects ${label}`, () => assert.throws(() => resolveCertificateNames(ca, names, context), message));
