import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, toLookupPillarName } from '@colonnade/contracts';
import type { PillarVersion } from '@colonnade/estate-store';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import { toExposedSecrets } from './secrets.ts';
import { type AuditedReveal, findSecretsKnownToUser } from './trace.ts';

const ID_A = 'a'.repeat(12);
const ID_B = 'b'.repeat(12);
const buildWholeSecret = (text: string) => ({ value: { $enc: { ct_b64: text } } });
const buildSecretFields = (ids: Record<string, string>) => {
  const value = Object.fromEntries(Object.entries(ids).map(([key, id]) => [key, { '!sealed': id }]));
  return { value: joinOutline(buildWholeSecret('x').value, { value, hidden: false }) };
};
const buildPlain = (value: Record<string, string>) => ({ value, isSecret: false });
const ADA = { updatedBy: 'ada' };
const PURGED = { value: null, purged: true };

function buildVersions(drafts: readonly Partial<PillarVersion>[]): PillarVersion[] {
  return drafts.map((draft, i) => ({
    pid: 'p',
    name: 'db',
    tgtType: 'root',
    tgtId: 'root',
    pillarenv: 'base',
    value: null,
    isSecret: true,
    purged: false,
    createdBy: 'bob',
    updatedBy: 'bob',
    createdAtMs: 0,
    op: i === 0 ? 'create' : 'update',
    tick: i + 1,
    updatedAtMs: (i + 1) * 1000,
    ...draft,
  }));
}

const CASES: Record<string, [Partial<PillarVersion>[], string, AuditedReveal?]> = {
  'a move keeps a whole secret': [
    [
      { ...buildWholeSecret('1'), ...ADA },
      { ...buildWholeSecret('2'), op: 'move' },
    ],
    ' wrote',
  ],
  'another user replaces it': [[{ ...buildWholeSecret('1'), ...ADA }, buildWholeSecret('2')], ''],
  'a restore brings it back': [
    [buildWholeSecret('1'), buildWholeSecret('2'), { ...buildWholeSecret('1'), op: 'restore' }],
    ' revealed',
    { atMs: 1500 },
  ],
  'a restore of another version does not': [
    [buildWholeSecret('1'), buildWholeSecret('2'), { ...buildWholeSecret('1'), op: 'restore' }],
    '',
    { atMs: 0, clock: 2 },
  ],
  'a restore that encrypts again may': [
    [
      { ...buildWholeSecret('1'), ...ADA },
      buildWholeSecret('2'),
      { ...buildWholeSecret('3'), op: 'restore' },
    ],
    ' wrote',
  ],
  'it was sealed': [[{ ...PURGED, isSecret: false }, buildWholeSecret('1')], ' was-plain'],
  'only the new field is written': [
    [buildSecretFields({ a: ID_A }), { ...buildSecretFields({ a: ID_A, b: ID_B }), ...ADA }],
    'b wrote',
  ],
  'a field keeps its id under another key': [
    [buildSecretFields({ a: ID_A, b: ID_B }), buildSecretFields({ c: ID_A, b: ID_B })],
    'c revealed',
    { atMs: 0, clock: 1, fields: [ID_A] },
  ],
  'an earlier record reveals all fields of its time': [
    [buildSecretFields({ a: ID_A }), buildSecretFields({ a: ID_A, b: ID_B })],
    'a revealed',
    { atMs: 1500 },
  ],
  'fields inherit from a whole secret': [
    [{ ...buildWholeSecret('1'), ...ADA }, buildSecretFields({ a: ID_A })],
    'a wrote',
  ],
  'splitting a whole secret reveals it': [
    [buildWholeSecret('1'), { ...buildSecretFields({ a: ID_A }), ...ADA }],
    'a wrote,revealed',
  ],
  'a purge hides where a field came from': [[PURGED, buildSecretFields({ a: ID_A })], 'a purged'],
  'a field was plain, and was removed before it became secret': [
    [buildPlain({ a: 'old' }), buildPlain({}), buildSecretFields({ a: ID_A, b: ID_B })],
    'a was-plain',
  ],
  'a field had another plain value in between': [
    [buildPlain({ a: 'old' }), buildPlain({ a: 'todo' }), buildSecretFields({ a: ID_A })],
    'a was-plain',
  ],
  'an earlier purge hides whether a field was plain': [
    [PURGED, buildPlain({}), buildSecretFields({ a: ID_A })],
    'a purged',
  ],
  'a write that purged nothing proves that the last plain value differs': [
    [
      buildPlain({ a: '' }),
      buildPlain({ a: 'todo' }),
      buildPlain({ a: 'todo' }),
      buildSecretFields({ a: ID_A }),
    ],
    '',
  ],
  'except for a lookup secret, whose values are encrypted without a purge': [
    [buildPlain({ a: 'old' }), buildSecretFields({ a: ID_A })].map((draft) => ({
      ...draft,
      name: toLookupPillarName({ name: 'db' }),
    })),
    'a was-plain',
  ],
  'a field that was plain is replaced': [
    [
      buildPlain({ a: 'old' }),
      buildPlain({}),
      buildSecretFields({ a: ID_A }),
      buildSecretFields({ a: ID_B }),
    ],
    '',
  ],
  'a field was unsealed, and that was undone': [
    [
      buildSecretFields({ a: ID_A, b: ID_B }),
      { value: { a: 'text' }, isSecret: false },
      { ...buildSecretFields({ a: ID_A, b: ID_B }), op: 'restore' },
    ],
    'a was-plain',
  ],
  'a restore brings back a whole secret that was unsealed': [
    [
      buildWholeSecret('1'),
      { ...PURGED, isSecret: false },
      buildWholeSecret('2'),
      { ...buildWholeSecret('1'), op: 'restore' },
    ],
    ' was-plain',
  ],
  'a reveal outlasts several purged versions': [
    [PURGED, PURGED, buildSecretFields({ a: ID_A })],
    'a purged,revealed',
    { atMs: 0, clock: 1 },
  ],
  'a proposal to unseal showed the plaintext to every viewer': [
    [buildWholeSecret('1')],
    ' was-plain',
    { atMs: 0, why: 'was-plain' },
  ],
  'a deleted pillar has no present value': [
    [
      { ...buildWholeSecret('1'), ...ADA },
      { ...buildWholeSecret('1'), op: 'delete' },
    ],
    '',
  ],
};

test('follows each plaintext through the history to find what a user may know', () => {
  for (const [name, [drafts, expected, reveal]] of Object.entries(CASES)) {
    const findings = findSecretsKnownToUser(buildVersions(drafts), new Set(['ada']), reveal ? [reveal] : []);
    assert.equal(
      findings.map(({ secret, reasons }) => `${secret.field} ${reasons}`).join(';'),
      expected,
      name,
    );
  }
});

test('commands are quoted for a shell', async () => {
  const versions = buildVersions([{ ...buildSecretFields({ 'a b': ID_A }), ...ADA, name: "it's $HOME" }]);
  const store = { listOutlines: () => assert.fail() };
  const [row] = await toExposedSecrets(store, findSecretsKnownToUser(versions, new Set(['ada']), []));
  assert.equal(row?.command, `colonnade pillar replace 'it'\\''s $HOME' --base --field 'a b'`);
});

test('a proposed secret is known to its supplier, and not to the person who applied the files', () => {
  for (const content of [buildWholeSecret('1'), buildSecretFields({ key: ID_A })]) {
    const versions = buildVersions([{ ...content, ...ADA }]);
    const id = listSealedIds(versions[0])[0]?.id ?? '';
    const listReasons = (name: string, isOwn: boolean, atMs: number) =>
      findSecretsKnownToUser(versions, new Set([name]), [], new Map([[id, { isOwn, atMs }]])).flatMap(
        ({ reasons }) => reasons,
      );
    assert.deepEqual(listReasons('lead', true, 500), ['wrote']);
    assert.deepEqual(listReasons('ada', false, 500), []);
    assert.deepEqual(listReasons('ada', false, 1500), ['wrote'], 'it was stored before it was proposed');
  }
});
