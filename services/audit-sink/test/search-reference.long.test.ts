// Compares `audit find`, `audit verify` and `audit list` with readers that take no shortcuts.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { findEvents, verifyLog } from '@colonnade/audit-log';
import { hashLine, writeChainedLog } from '@colonnade/test-support/audit/chained-log';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { tempDir } from '@colonnade/test-support/temp';
import { createStretchCache, type SearchRequest, searchLog } from '../src/search.ts';

const TEXTS = ['ann', 'db_password', 'a/b', 'say "hi"', 'back\\slash', 'naïve-名前', 'x', '<tag>'];
const FIELDS = ['user', 'name', 'namespace', 'verb', 'resource'] as const;
type Field = (typeof FIELDS)[number];

const toEscape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
/** Ways to spell one string in JSON. */
const SPELLINGS = {
  plain: (text) => JSON.stringify(text),
  escaped: (text) => `"${[...text].map(toEscape).join('')}"`,
  firstEscaped: (text) => `"${toEscape(text)}${JSON.stringify(text.slice(1)).slice(1)}`,
  ascii: (text) => JSON.stringify(text).replace(/[^ -~]|[<>]/gu, toEscape),
  slashes: (text) => ` ${JSON.stringify(text).replaceAll('/', '\\/')} `,
} satisfies Record<string, (text: string) => string>;

function buildLine(id: number, field?: Field, json = '', padding = 0): string {
  const get = (name: Field) => (name === field ? json : '"-"');
  const object = `{"name":${get('name')},"namespace":${get('namespace')},"resource":${get('resource')}}`;
  const head = `"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata","stage":"Panic","auditID":"${id}"`;
  return `{${head},"userAgent":"${'p'.repeat(padding)}","user":{"username":${get('user')}},"verb":${get('verb')},"objectRef":${object}}`;
}

function readField(line: string, field: Field): string {
  const { user, verb, objectRef } = JSON.parse(line);
  return { user: user.username, verb, ...objectRef }[field];
}

/** Each changes the lines of the log or of the journal, at an index. */
const TAMPERINGS = {
  none: () => {},
  edit: (log, _, i) => log.splice(i, 1, log[i]?.replace('Panic', 'panic') ?? ''),
  lengthen: (log, _, i) => log.splice(i, 1, `${log[i]} `),
  remove: (log, _, i) => log.splice(i, 1),
  forge: (log, _, i) => log.splice(i, 0, buildLine(-1, 'user', '"ann"')),
  swap: (log, _, i) => log.splice(i, 2, ...log.slice(i, i + 2).reverse()),
  truncate: (log, _, i) => log.splice(i),
  removeRecord: (_, journal, i) => journal.splice(i + 1, 1),
  damageRecord: (_, journal, i) => journal.splice(i + 1, 1, 'e 1'),
  removeBoth: (log, journal, i) => [log.splice(i, 1), journal.splice(i + 1, 1)],
} satisfies Record<string, (log: string[], journal: string[], index: number) => unknown>;

/** Returns the lines that the journal vouches for, and whether the two files agree completely. */
function readReference(log: readonly string[], journal: readonly string[]) {
  const verified: string[] = [];
  let head = JSON.parse(journal[0] ?? '').head;
  let next = 0;
  let firstBadLine: number | undefined;
  let skipped = 0;
  let unmatched = 0;
  let lineNumber = 0;
  let lastSeq = 0;
  for (const record of journal.slice(1)) {
    const [kind = '', seq = '', timeNs = '', , nextHead] = record.split(' ');
    if (nextHead === undefined) return { verified, skipped: skipped + unmatched, firstBadLine: lineNumber };
    if (kind === 'e') {
      lineNumber += 1;
      const isMatch = (line: string) =>
        hashLine(head, kind, BigInt(seq), BigInt(timeNs), Buffer.from(line)) === nextHead;
      const distance = log.slice(next, next + 64).findIndex(isMatch);
      if (distance !== 0 || Number(seq) !== lastSeq + 1) firstBadLine ??= lineNumber;
      unmatched = distance < 0 ? unmatched + 1 : 0;
      if (distance >= 0) {
        verified.push(log[next + distance] ?? '');
        skipped += distance;
        next += distance + 1;
      }
    } else if (head !== nextHead) firstBadLine ??= lineNumber;
    head = nextHead;
    lastSeq = Number(seq);
  }
  return { verified, skipped: skipped + unmatched, firstBadLine };
}

async function listAll(file: string, filter: Partial<SearchRequest>, budgetMs: number) {
  const cache = createStretchCache();
  const result = { ids: [] as string[], unverified: 0 };
  let after: string | undefined;
  do {
    const page = await searchLog(file, { ...filter, limit: 3, after }, budgetMs, cache);
    result.ids.push(...page.items.map(({ audit_id }) => audit_id));
    result.unverified += page.unverified;
    after = page.next;
  } while (after !== undefined);
  return result;
}

const anyCase = fc.record({
  field: fc.constantFrom(...FIELDS),
  text: fc.constantFrom(...TEXTS),
  // A journal of more than 1,200 records is searched for needles, and a line of 1 MB spans two reads.
  count: fc.constantFrom(70, 1500, 1500),
  specials: fc.array(
    fc.record({
      at: fc.nat(),
      otherText: fc.option(fc.constantFrom(...TEXTS), { freq: 2 }),
      spelling: fc.constantFrom(...Object.values(SPELLINGS)),
      padding: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, 1_100_000),
    }),
    { minLength: 3, maxLength: 8 },
  ),
  tampering: fc.constantFrom('none', 'none', ...(Object.keys(TAMPERINGS) as (keyof typeof TAMPERINGS)[])),
  at: fc.nat(),
  budgetMs: fc.constantFrom(0, 600_000),
});

test('searches and verification agree with a plain reader, whatever the spelling and the tampering', async () => {
  await using dir = await tempDir('reference');
  const file = path.join(dir.path, 'audit.log');
  const property = fc.property(anyCase, async ({ field, text, count, specials, ...choices }) => {
    const lines = Array.from({ length: count }, (_, id) => (id % 50 === 49 ? undefined : buildLine(id)));
    for (const { at, otherText, spelling, padding } of specials)
      lines[at % count] = buildLine(at % count, field, spelling(otherText ?? text), padding);
    await writeChainedLog(file, lines);
    const log = lines.filter((line) => line !== undefined);
    const journal = (await readFile(`${file}.chain`, 'utf8')).trimEnd().split('\n');
    // Spare the last lines, where a difference looks like a write in progress.
    TAMPERINGS[choices.tampering](log, journal, choices.at % (log.length - 3));
    await writeFile(file, log.map((line) => `${line}\n`).join(''));
    await writeFile(`${file}.chain`, `${journal.join('\n')}\n`);
    const reference = readReference(log, journal);
    const expected = reference.verified.filter((line) => readField(line, field) === text);

    let skipped = 0;
    const onSkipped = ({ lines = Number.NaN }) => {
      skipped += lines;
    };
    const found = await Array.fromAsync(findEvents(file, { [field]: text }, { onSkipped }));
    assert.deepEqual([found.map(({ line }) => line), skipped], [expected, reference.skipped]);

    assert.equal((await verifyLog(file, [])).fault?.line, reference.firstBadLine);

    const listed = await listAll(file, { [field]: text }, choices.budgetMs);
    const expectedIds = expected.map((line) => JSON.parse(line).auditID).reverse();
    if (choices.tampering === 'none' || choices.tampering === 'edit')
      assert.deepEqual(listed.ids, expectedIds);
    if (choices.tampering === 'none') assert.equal(listed.unverified, 0);
    if (['lengthen', 'remove', 'forge', 'truncate'].includes(choices.tampering))
      assert.ok(listed.unverified > 0);
    assert.ok(!listed.ids.includes('-1'));
  });
  await fc.assert(property, { numRuns: getCaseCount(600, 40) });
});
