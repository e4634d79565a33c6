import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readLogCoverage } from '@colonnade/audit-log';
import {
  type AuditEvent,
  auditSearch,
  buildLookupAnnotations,
  encode,
  LIMITS,
  MOVE_ANNOTATIONS,
  type SentSecret,
} from '@colonnade/contracts';
import { formatAuditAction } from '@colonnade/contracts/audit-sentences';
import { tempDir } from '@colonnade/test-support/temp';
import { type SearchRequest, searchLog } from '../src/search.ts';
import { buildRequest, change, listIds, openPrunedLog, publish } from './pruned-log.ts';

const DB = { name: 'db', env: 'base', pid: 'p-db' };
const PAY = { name: 'pay/key', env: 'base', pid: 'p-pay' };
const STAGE_PAY = { name: 'pay/key', env: 'stage', pid: 'p-stage' };
const MAIL = { name: 'mail/relay_password', pid: '0f8fad5b-d9cb-469f-a165-70867728950e' };

function lookUp(id: string, [first = DB, ...sentAhead]: readonly SentSecret[]): AuditEvent {
  return buildRequest(id, 'get', '', 200, {
    objectRef: { resource: 'minions', subresource: 'secret', namespace: 'm', name: 'web', uid: first.pid },
    annotations: buildLookupAnnotations(first, sentAhead),
  });
}

const write = (id: string, name: string, uid: string, annotations = {}) =>
  buildRequest(id, 'update', '', 200, { objectRef: { resource: 'pillars', name, uid }, annotations });

test('a search finds a secret wherever a lookup names it', async () => {
  await using dir = await tempDir('sent');
  await using log = await openPrunedLog(dir.path);
  // A shorter log would be read line by line, without needles.
  const filler = Array.from({ length: 1500 }, (_, i) => publish(`filler-${i}`));
  await log.append(
    filler,
    write('write-shared', 'colonnade_secret/pay/key', PAY.pid),
    write('write-stage', 'colonnade_secret/pay/key;env=stage', STAGE_PAY.pid),
    lookUp('alone', [PAY]),
    lookUp('middle', [DB, STAGE_PAY, MAIL]),
    lookUp('last', [MAIL, DB, PAY]),
    write('rename', 'colonnade_secret/new;env=stage', DB.pid, {
      [MOVE_ANNOTATIONS.from.name]: 'colonnade_secret/db',
      [MOVE_ANNOTATIONS.from.pillarenv]: 'base',
      [MOVE_ANNOTATIONS.to.name]: 'colonnade_secret/new;env=stage',
      [MOVE_ANNOTATIONS.to.pillarenv]: 'base',
    }),
    filler,
  );
  const cases: [Omit<SearchRequest, 'limit'>, string][] = [
    [{ name: 'pay/key' }, 'last middle alone write-stage write-shared'],
    [{ name: 'PAY/Key', any_case: true }, 'last middle alone write-stage write-shared'],
    [{ name: 'colonnade_secret/pay/key' }, 'last middle alone write-shared'],
    [{ name: 'colonnade_secret/pay/key;env=stage' }, 'middle write-stage'],
    [{ name: 'pay/key;env=stage' }, 'middle write-stage'],
    [{ name: MAIL.name }, 'last middle'],
    [{ name: 'new' }, 'rename last middle'],
    [{ name: 'key' }, ''],
    [{ name: 'mail/relay_pass' }, ''],
    [{ uid: STAGE_PAY.pid }, 'middle write-stage'],
    [{ uid: MAIL.pid, resource: 'minions/secret' }, 'last middle'],
  ];
  for (const [query, ids] of cases) {
    const { items } = await searchLog(log.file, { ...query, limit: 10 }, 60_000);
    assert.equal(items.map(({ audit_id }) => audit_id).join(' '), ids, JSON.stringify(query));
  }
  const { items } = await searchLog(log.file, { resource: 'minions/secret', limit: 10 }, 60_000);
  assert.deepEqual(items[1]?.secrets, [DB, STAGE_PAY, MAIL]);
  assert.deepEqual(items.slice(1).map(formatAuditAction), [
    'looked up 3 secrets for minion web in m (db, pay/key in stage, mail/relay_password)',
    'looked up a secret for minion web in m (pay/key)',
  ]);
});

test('a page of lookups fits in a message', async () => {
  await using dir = await tempDir('sent');
  await using log = await openPrunedLog(dir.path);
  const secrets = Array.from({ length: 200 }, (_, i) => ({ ...MAIL, name: `${i}`.padEnd(238, 'x') }));
  await log.append(Array.from({ length: 80 }, (_, i) => lookUp(`${i}`, secrets)));
  const page = await searchLog(log.file, { limit: LIMITS.pageRows }, 60_000);
  assert.ok(encode(auditSearch.response, page).length < LIMITS.natsPayloadBytes);
  assert.equal((await listIds(log.file, LIMITS.pageRows)).length, 80);
});

test('a kept lookup is replaced only once later ones name all of its secrets', async () => {
  await using dir = await tempDir('sent');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough(
    [lookUp('replaced', [DB, PAY]), lookUp('with-mail', [DB, MAIL])],
    [lookUp('alone', [PAY]), lookUp('grown', [STAGE_PAY, PAY]), lookUp('shrunken', [DB])],
    [publish('routine')],
  );
  assert.deepEqual(await listIds(log.file), ['with-mail', 'grown', 'shrunken', 'routine']);
  assert.equal((await readLogCoverage(log.file)).coverage.lookups_since, undefined);
});

test('the log remembers that the size limit cost lookups, even after the limit is raised', async () => {
  await using dir = await tempDir('sent');
  {
    await using log = await openPrunedLog(dir.path, { maxBytes: 8000 });
    const lookups = Array.from({ length: 10 }, (_, i) => lookUp(`${i}`, [{ ...DB, name: `${i}` }]));
    await log.rotateThrough([change('kept'), ...lookups], [publish('a')], [publish('b')]);
  }
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([publish('c')]);
  const { coverage } = await readLogCoverage(log.file);
  assert.equal(coverage.kept_since, '2026-01-01T00:00:00.000Z');
  assert.equal(coverage.lookups_since, '2026-01-01T00:00:11.000Z');
});
