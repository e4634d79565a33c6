import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { findEvents, getLogFileNames, type RenameCache } from '@colonnade/audit-log';
import { writeChainedLog } from '@colonnade/test-support/audit/chained-log';
import { tempDir } from '@colonnade/test-support/temp';
import { searchLog } from '../src/search.ts';

function buildLine(auditID: string, uid: string, name: string, toName?: string, code = 200): string {
  const move = { 'colonnade/from-name': name, 'colonnade/to-name': toName };
  return JSON.stringify({
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    stage: 'ResponseComplete',
    stageTimestamp: '2026-01-01T00:00:00Z',
    auditID,
    verb: 'create',
    requestURI: '/pillars',
    objectRef: { resource: 'pillars', subresource: toName ? 'rename' : 'reveal', uid, name },
    responseStatus: { code },
    annotations: toName ? move : {},
  });
}

const OLDEST = [buildLine('as-first', 'pid-1', 'first'), buildLine('namesake', 'pid-2', 'first')];
const MIDDLE = [
  buildLine('to-second', 'pid-1', 'first', 'second'),
  buildLine('refused', 'pid-2', 'first', 'third', 403),
];
const NEWEST = [buildLine('to-third', 'pid-1', 'second', 'third'), buildLine('as-third', 'pid-1', 'third')];

test("a name finds crypto-kms's reveals under the pillar's other names, which have no ID", async () => {
  await using dir = await tempDir('renames');
  const file = path.join(dir.path, 'audit.log');
  const reveal = (auditID: string, namespace: string, name: string) =>
    JSON.stringify({
      ...JSON.parse(buildLine(auditID, '', name)),
      objectRef: { resource: 'pillars', namespace, name },
    });
  const move = (auditID: string, toName: string, from: string, to: string) => {
    const event = JSON.parse(buildLine(auditID, 'pid-1', 'old', toName));
    Object.assign(event.annotations, { 'colonnade/from-scope': from, 'colonnade/to-scope': to });
    return JSON.stringify(event);
  };
  const lines = [
    reveal('in-base', 'root', 'old'),
    move('move', 'old', 'base', 'collection:web;user:ann'),
    reveal('in-web', 'collection:web', 'old'),
    reveal('namesake', 'collection:db', 'old'),
    move('rename', 'new', 'collection:web;user:ann', 'collection:web;user:ann'),
    reveal('after', 'collection:web', 'new'),
    reveal('successor', 'collection:web', 'old'),
  ];
  const dated = lines.map((line, day) => line.replace('01-01T', `01-0${day + 1}T`));
  await writeChainedLog(file, dated);
  for (const [name, expected] of [
    ['new', ['in-base', 'move', 'in-web', 'rename', 'after']],
    ['old', ['in-base', 'move', 'in-web', 'namesake', 'rename', 'after', 'successor']],
  ] as const) {
    const found = await Array.fromAsync(findEvents(file, { name }), ({ event }) => event.auditID);
    assert.deepEqual(found, expected);
    const { items } = await searchLog(file, { name, limit: 10 }, 60_000);
    assert.deepEqual(items.map(({ audit_id }) => audit_id).reverse(), expected);
  }
});

test('a name finds the pillar under all of its names, across files, pages and later renames', async () => {
  await using dir = await tempDir('renames');
  const file = path.join(dir.path, 'audit.log');
  const [oldest = '', middle = ''] = ['01', '02'].map((day) =>
    getLogFileNames(file).getRotatedPath(`2026-01-${day}T00-00-00.000`),
  );
  const end = await writeChainedLog(middle, MIDDLE, await writeChainedLog(oldest, OLDEST));
  await writeFile(`${middle}.gz`, gzipSync(await readFile(middle)));
  await rm(middle);
  await writeChainedLog(file, NEWEST, end);
  const cache: RenameCache = new Map();
  const assertFinds = async (name: string, expected: string[]) => {
    const found = await Array.fromAsync(findEvents(file, { name }), ({ event }) => event.auditID);
    assert.deepEqual(found, expected);
    const listed: string[] = [];
    let after: string | undefined;
    do {
      // Without any time, each page reads the renames of only one more file.
      const page = await searchLog(file, { name, limit: 1, after }, 0, undefined, cache);
      listed.unshift(...page.items.map(({ audit_id }) => audit_id));
      after = page.next;
    } while (after !== undefined);
    assert.deepEqual(listed, expected);
  };
  const history = ['as-first', 'to-second', 'to-third', 'as-third'];
  await assertFinds('third', history);
  await assertFinds('second', history);
  await assertFinds('first', ['as-first', 'namesake', 'to-second', 'refused', 'to-third', 'as-third']);
  await assertFinds('fourth', []);
  await writeChainedLog(file, [...NEWEST, buildLine('to-fourth', 'pid-1', 'third', 'fourth')], end);
  await assertFinds('fourth', [...history, 'to-fourth']);
});

test('a reveal without an ID is found under a former name in every kind of scope', async () => {
  await using dir = await tempDir('renames');
  const file = path.join(dir.path, 'audit.log');
  const scopes = Object.entries({
    base: 'root',
    task: 'root',
    collection: 'root',
    'collection:web': 'collection:web',
    'minion_id:web-1;master:east': 'minion',
    [`minion_id:${'m'.repeat(250)};master:east`]: 'minion',
    'task:t1': 'task',
    'task_tpl:t1;user:ann': 'task_tpl',
  });
  const lines = scopes.flatMap(([scope, namespace], i) => {
    const reveal = JSON.parse(buildLine(`reveal-${i}`, '', `old-${i}`));
    const rename = JSON.parse(buildLine(`rename-${i}`, `pid-${i}`, `old-${i}`, 'new'));
    Object.assign(reveal.objectRef, { namespace });
    Object.assign(rename.annotations, { 'colonnade/from-scope': scope, 'colonnade/to-scope': scope });
    return [JSON.stringify(reveal), JSON.stringify(rename)];
  });
  await writeChainedLog(file, lines);
  assert.deepEqual(
    await Array.fromAsync(findEvents(file, { name: 'new' }), ({ event }) => event.auditID),
    scopes.flatMap((_, i) => [`reveal-${i}`, `rename-${i}`]),
  );
});
