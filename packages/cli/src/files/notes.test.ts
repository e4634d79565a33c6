import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ChangeRow } from '@colonnade/contracts';
import { finishSteps, readEstateFolder } from '@colonnade/estate-files';
import { filterRelevantNotes } from './notes.ts';

function getNotes(file: string, text: string, changes: ChangeRow[] = [], changes_more = 0): string[] {
  const files = finishSteps(readEstateFolder([[file, text]]));
  assert.deepEqual(files.problems, []);
  const notes = filterRelevantNotes(files, { changes, changes_more, problems: [] });
  return notes.map(({ line, reason }) => `${line} ${reason}`);
}

test('a plan notes how a value is read only until that value is stored', () => {
  const text = 'pillars:\n  motd: {mode: 0644, text: hi}\n  issue: {mode: 0644}\n';
  const row = { op: 'update', kind: 'pillar', scope: 'base', secret: false } as const;
  const getNoteLines = (changes: ChangeRow[], omittedCount = 0) =>
    getNotes('base.yaml', text, changes, omittedCount).map((note) => Number.parseInt(note, 10));
  assert.deepEqual(getNoteLines([]), []);
  assert.deepEqual(getNoteLines([{ ...row, path: 'motd:text', before: 'ho', after: 'hi' }]), []);
  assert.deepEqual(getNoteLines([{ ...row, path: 'motd:mode', before: 600n, after: 644n }]), [2]);
  assert.deepEqual(getNoteLines([{ ...row, op: 'create', path: 'issue', after: { mode: 644n } }]), [3]);
  assert.deepEqual(getNoteLines([], 1), [2, 3]);
});

test('a plan warns of a subnet in a glob, and of a default strategy that has no effect', () => {
  const notes = (pattern: string, strategy: string) =>
    getNotes(
      'collections/lan.yaml',
      `rule: {field: ips, op: glob, pattern: '${pattern}'}\npillars:\n  colonnade_merge: {'*': ${strategy}}\n`,
    ).join('\n');
  assert.match(
    notes('10.1.0.0/22', 'deep'),
    /^1 warning: .* subnet.*\n3 warning: .*'\*': \{default: deep\}$/u,
  );
  assert.match(notes('2001:db8::/32', '{default: deep}'), /^1 warning: .* subnet.*$/u);
  assert.equal(notes('10.1.*', '{default: deep}'), '');
});
