import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import {
  isMapping,
  orderedEntries,
  toOrderedObject,
  type Value,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import { buildValueChangeDisplay, formatInlineChange } from '@colonnade/value/changes';
import { valueToOutline } from '@colonnade/value/outline';
import { formatPillarDiff, type PillarDiff } from '../resources/history.ts';
import { formatPlanMarkdown } from './plan-markdown.ts';
import { buildPlanView, formatPlanText } from './plan-view.ts';

const PIECES = [
  ...' \n\r\t\\nu"|-…\u00a0\u200b\u2003\ufe0f\u{1f600}\u{1f601}',
  '\\u00a0',
  '\\u0020',
  'x'.repeat(150),
];
const pieces = fc.array(fc.constantFrom(...PIECES), { maxLength: 4 }).map((fragments) => fragments.join(''));
const padding = fc.constantFrom('', 'y'.repeat(3000), 'line\n'.repeat(50));
const similarTexts = fc
  .tuple(padding, pieces, pieces, padding)
  .map(([head, first, second, tail]) => [head + first + tail, head + second + tail]);
const reverseKeys = (value: Value) =>
  isMapping(value) ? toOrderedObject(orderedEntries(value).toReversed()) : value;
const pairs = fc.oneof(
  fc.tuple(arbitraryValue(2), arbitraryValue(2)),
  arbitraryValue(2).map((value) => [value, reverseKeys(value)]),
  arbitraryValue(2).map((value) => [[value], [reverseKeys(value)]]),
  similarTexts,
  similarTexts.map((texts) => texts.map((text) => toOrderedObject([['key', [text]]]))),
  similarTexts.map((texts) => texts.map((text) => toOrderedObject([[text.slice(-20).toWellFormed(), 1n]]))),
);

/** Returns what a reader sees of each side. Trailing spaces are lost, and invisible characters must not occur. */
function extractSides(output: string, removed: RegExp, added: RegExp): string[] {
  const text = stripVTControlCharacters(output);
  assert.doesNotMatch(text, /(?![ \n])[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/u);
  return [removed, added].map((side) =>
    [...text.matchAll(side)].map(([, line]) => `${line?.trimEnd()}\n`).join(''),
  );
}

test('a diff does not say that a moved secret has changed', () => {
  const formatDiff = (form: object, changes_more = false) => {
    const version = { name: 'key', at: '', by: 'ann', is_secret: true, ...form };
    const from = { ...version, clock: 1n, op: 'create', pillarenv: 'base' };
    const to = { ...version, clock: 2n, op: 'move', pillarenv: 'base', name: 'new_key' };
    return formatPillarDiff({
      from,
      to,
      value_changed: true,
      changes: [],
      changes_more,
    } as unknown as PillarDiff)[2];
  };
  assert.equal(formatDiff({ hidden: false }), 'the same value');
  assert.equal(formatDiff({}), "the secret may have been replaced; encrypted values can't be compared");
  assert.equal(formatDiff({ hidden: false }, true), 'the value has changed');
});

test('two different values never look the same, in any format', async () => {
  const version = (clock: bigint) => ({
    clock,
    name: 'key',
    op: 'update',
    pillarenv: 'base',
    at: '',
    by: 'ann',
  });
  const check = ([before = null, after = null]: Value[]) => {
    fc.pre(!valuesEqualWithKeyOrder(before, after));
    const sides = { before: valueToOutline(before), after: valueToOutline(after) };
    // The console shows exactly these texts.
    const view = buildValueChangeDisplay(sides);
    const row = {
      op: 'update',
      kind: 'pillar',
      scope: 'base',
      path: 'key',
      secret: false,
      ...sides,
    } as const;
    const plan = buildPlanView({ problems: [], changes: [row] }, { values: true });
    const diff = { from: version(1n), to: version(2n), changes: [{ path: '', before, after }] };
    const outputs = [formatPlanText(plan), formatPlanMarkdown(plan)];
    const history = formatPillarDiff(diff as PillarDiff).join('\n');
    if (view.note?.startsWith('keys reordered: ')) {
      for (const output of [...outputs, history]) assert.ok(output.includes(view.note));
      return;
    }
    const getLinesByRole = (role: string) =>
      view.lines.flatMap((line) => (line.role === role ? line.text.trimEnd() : []));
    assert.notDeepEqual(getLinesByRole('removed'), getLinesByRole('added'));
    assert.notEqual(...(extractSides(history, /^- (.*)/gmu, /^\+ (.*)/gmu) as [string, string]));
    for (const output of outputs) {
      const [oldText, newText] = extractSides(output, /^ *- \|(.*)/gmu, /^ *\+ \|(.*)/gmu);
      if (view.inline === undefined) assert.notEqual(oldText, newText);
      else assert.ok(output.includes(formatInlineChange(view)) && view.inline.before !== view.inline.after);
    }
  };
  await fc.assert(fc.property(pairs, check), { numRuns: getCaseCount(4000) });
});

test('in Markdown, a huge value neither escapes its fence nor hides the rows after it', () => {
  const row = (path: string, after: string) =>
    ({ op: 'create', kind: 'pillar', scope: 'base', path, after, secret: false }) as const;
  const changes = [
    row('a', '```\n@everyone\n'.repeat(5000)),
    row('b', 'x'.repeat(50_000)),
    row('c\u00a0', 'last'),
  ];
  const markdown = formatPlanMarkdown(buildPlanView({ problems: [], changes }, { values: true }));
  assert.ok(markdown.length < 30_000);
  const [, block = '', rest] = markdown.split('````');
  assert.match(block, /lines left out\n\+ base +b\n.* more characters\)\n\+ base +c\\u00a0 +"last"/u);
  assert.equal(rest, '');
});

test('an effect repeats the diff of a change only if it differs', () => {
  const sides = { path: 'vhost', before: 'one\ntwo\n', after: 'one\nthree\n' };
  const effect = { ...sides, count: 1, minions: ['m/a'], new_minion: false };
  const plan = {
    problems: [],
    changes: [{ ...sides, op: 'update', kind: 'pillar', scope: 'base', secret: false } as const],
    effects: { affected: 2, changes: [effect, { ...effect, before: 'one\nsix\n' }], broken: [], more: false },
  };
  const text = stripVTControlCharacters(formatPlanText(buildPlanView(plan, { values: true })));
  assert.equal(text.match(/\+ \| three/gu)?.length, 2);
  assert.match(text, /vhost +\(as under Changes\).*- \| six/su);
});
