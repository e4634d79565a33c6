import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarVersion } from '@colonnade/estate-store';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import { viewFindings } from './secrets.ts';
import { findSecretsKnownToUser, type Reveal } from './trace.ts';

const ID_A = 'a'.repeat(12);
const ID_B = 'b'.repeat(12);
const wholeSecret = (text: string) => ({ value: { $enc: { ct_b64: text } } });
const fields = (ids: Record<string, string>) => {
  const value = Object.fromEntries(Object.entries(ids).map(([key, id]) => [key, { '!sealed': id }]));
  return { value: joinOutline(wholeSecret('x').value, { value, hidden: false }) };
};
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

const CASES: Record<string, [Partial<PillarVersion>[], string, Reveal?]> = {
  'a move keeps a whole secret': [
    [
      { ...wholeSecret('1'), ...ADA },
      { ...wholeSecret('2'), op: 'move' },
    ],
    ' wrote',
  ],
  'another user replaces it': [[{ ...wholeSecret('1'), ...ADA }, wholeSecret('2')], ''],
  'a restore brings it back': [
    [wholeSecret('1'), wholeSecret('2'), { ...wholeSecret('1'), op: 'restore' }],
    ' revealed',
    { atMs: 1500 },
  ],
  'a restore of another version does not': [
    [wholeSecret('1'), wholeSecret('2'), { ...wholeSecret('1'), op: 'restore' }],
    '',
    { atMs: 0, clock: 2 },
  ],
  'a restore that encrypts again may': [
    [{ ...wholeSecret('1'), ...ADA }, wholeSecret('2'), { ...wholeSecret('3'), op: 'restore' }],
    ' wrote',
  ],
  'it was sealed': [[{ ...PURGED, isSecret: false }, wholeSecret('1')], ' was-plain'],
  'only the new field is written': [
    [fields({ a: ID_A }), { ...fields({ a: ID_A, b: ID_B }), ...ADA }],
    'b wrote',
  ],
  'a field keeps its id under another key': [
    [fields({ a: ID_A, b: ID_B }), fields({ c: ID_A, b: ID_B })],
    'c revealed',
    { atMs: 0, clock: 1, fields: [ID_A] },
  ],
  'an earlier record reveals all fields of its time': [
    [fields({ a: ID_A }), fields({ a: ID_A, b: ID_B })],
    'a revealed',
    { atMs: 1500 },
  ],
  'fields inherit from a whole secret': [[{ ...wholeSecret('1'), ...ADA }, fields({ a: ID_A })], 'a wrote'],
  'splitting a whole secret reveals it': [
    [wholeSecret('1'), { ...fields({ a: ID_A }), ...ADA }],
    'a wrote,revealed',
  ],
  'a purge hides where a field came from': [[PURGED, fields({ a: ID_A })], 'a purged'],
  'a field was unsealed, and that was undone': [
    [
      fields({ a: ID_A, b: ID_B }),
      { value: { a: 'text' }, isSecret: false },
      { ...fields({ a: ID_A, b: ID_B }), op: 'restore' },
    ],
    'a was-plain',
  ],
  'a restore brings back a whole secret that was unsealed': [
    [
      wholeSecret('1'),
      { ...PURGED, isSecret: false },
      wholeSecret('2'),
      { ...wholeSecret('1'), op: 'restore' },
    ],
    ' was-plain',
  ],
  'a reveal outlasts several purged versions': [
    [PURGED, PURGED, fields({ a: ID_A })],
    'a purged,revealed',
    { atMs: 0, clock: 1 },
  ],
  'a proposal to unseal showed the plaintext to every viewer': [
    [wholeSecret('1')],
    ' was-plain',
    { atMs: 0, why: 'was-plain' },
  ],
  'a deleted pillar has no present value': [
    [
      { ...wholeSecret('1'), ...ADA },
      { ...wholeSecret('1'), op: 'delete' },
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
  const versions = buildVersions([{ ...fields({ 'a b': ID_A }), ...ADA, name: "it's $HOME" }]);
  const store = { listOutlines: () => assert.fail() };
  const [row] = await viewFindings(store, findSecretsKnownToUser(versions, new Set(['ada']), []));
  assert.equal(row?.command, `colonnade pillar replace 'it'\\''s $HOME' --base --field 'a b'`);
});

test('a proposed secret is known to its supplier, and not to the person who applied the files', () => {
  for (const content of [wholeSecret('1'), fields({ key: ID_A })]) {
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
