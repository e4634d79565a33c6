import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatPlanMarkdown } from './plan-markdown.ts';
import { buildPlanView } from './plan-view.ts';

const HOSTILE = '````\n</pre><img src=x> @everyone';

function renderMarkdown(count: number, values = true): string {
  const change = {
    op: 'update',
    kind: 'pillar',
    scope: 'base',
    path: HOSTILE,
    before: 'old',
    after: HOSTILE,
    secret: false,
  } as const;
  const row = { path: 'motd', after: 'new', count: 1, minions: ['m/a'], new_minion: false };
  const plan = {
    problems: [],
    counts: { created: 0, updated: count, deleted: 0 },
    changes: Array.from({ length: count }, () => change),
    effects: { affected: 1, changes: [row], broken: [], more: false },
  };
  return formatPlanMarkdown(buildPlanView(plan, { values }));
}

test('user text stays inside a longer fence and never starts a line', () => {
  const [before, inside = '', after] = renderMarkdown(1).split('`````');
  assert.match(inside, /^diff\n~ base .*@everyone\n- \| old\n\+ \| ````\n\+ \| .*@everyone\n$/u);
  assert.doesNotMatch(`${before}${after}`, /everyone|img/u);
});

test('a long plan is truncated, counts what was left out, and still shows its effects', () => {
  const markdown = renderMarkdown(1000);
  assert.ok(markdown.length <= 30_000);
  const shownCount = markdown.match(/^~ base/gmu)?.length ?? 0;
  assert.match(markdown, new RegExp(`${1000 - shownCount} more left out.*\\+ motd`, 'su'));
});

test('without values, only paths are shown', () => {
  assert.doesNotMatch(renderMarkdown(1, false), /"old"|"new"/u);
});
