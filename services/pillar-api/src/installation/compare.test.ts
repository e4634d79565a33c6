import assert from 'node:assert/strict';
import { test } from 'node:test';
import { computeStartOverCode, findMismatch, type Marks } from './compare.ts';

const kek = { kid: 'core-kek-v1', fingerprint: '1' };
const key = { kid: 'pillars-v2', fingerprint: '2' };
const store = { storeId: 'real', wasEmpty: true, installation: 'ours', key };
const keyring = { installation: 'ours', has_store: true, keys: [kek, key] };
const healthy: Marks = { store, keyring, streams: { installation: 'ours', former_ids: [] } };
const emptyStore = { storeId: 'new', wasEmpty: true };
const oldStore = { storeId: 'old', wasEmpty: false };
const newKeyring = { installation: 'new', has_store: false, keys: [kek] };
const withKeys = (...keys: NonNullable<Marks['keyring']>['keys']) => ({ keyring: { ...keyring, keys } });
const otherKek = { store: { ...store, key: kek }, ...withKeys({ ...kek, fingerprint: 'x' }) };

const CASES: [name: string, marks: Partial<Marks>, place?: string][] = [
  ['a new installation', { store: emptyStore, keyring: newKeyring, streams: undefined }],
  ['lost streams', { streams: undefined }],
  ['an outage of crypto-kms', { keyring: undefined }],
  ['an older store', { store: { ...store, key: kek } }],
  ['a key that was destroyed later', withKeys(kek, { ...key, fingerprint: null })],
  ['an unmarked store without secrets', { store: oldStore }],
  ['an unmarked store whose secrets decrypt', { store: oldStore, canDecrypt: true }],
  ['an imported store', { store: { ...emptyStore, isImported: true } }],
  ['another KEK before the first secret', otherKek],
  ['another KEK after the first secret', { ...otherKek, canDecrypt: false }, 'keyring'],
  ['a lost keyring', { keyring: newKeyring }, 'keyring'],
  [
    'a keyring lost during the upgrade',
    { store: oldStore, keyring: newKeyring, streams: undefined, canDecrypt: false },
    'keyring',
  ],
  ['an outdated keyring', withKeys(kek), 'keyring'],
  ['an outdated keyring that has rotated', withKeys(kek, { ...key, fingerprint: 'x' }), 'keyring'],
  [
    'a store lost during the upgrade',
    { store: { ...emptyStore, hasPredecessor: true }, keyring: newKeyring, streams: undefined },
    'store',
  ],
  ['a lost store and lost streams', { store: emptyStore, streams: undefined }, 'store'],
  ['a lost store and a lost keyring', { store: emptyStore, keyring: newKeyring }, 'store'],
  ['a lost store without crypto-kms', { store: emptyStore, keyring: undefined }, 'store'],
  ['a foreign store', { store: { ...store, installation: 'theirs' } }, 'store'],
  ['an unmarked foreign store', { store: oldStore, canDecrypt: false }, 'store'],
  ['foreign streams', { streams: { installation: 'theirs', former_ids: [] } }, 'streams'],
];

for (const [name, marks, place] of CASES)
  test(`${place ? `blames the ${place} for` : 'accepts'} ${name}`, () => {
    assert.equal(findMismatch({ ...healthy, ...marks })?.place, place);
  });

test('the code for starting over does not fit the next loss', () => {
  const losses = [
    { store: emptyStore },
    { store: { ...emptyStore, storeId: 'next' } },
    { keyring: newKeyring },
    withKeys(kek),
  ];
  assert.equal(
    new Set(losses.map((loss) => computeStartOverCode({ ...healthy, ...loss }))).size,
    losses.length,
  );
});
