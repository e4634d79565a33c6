import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedEvent } from '@colonnade/audit-log';
import { PIPED_AUDIT_COLUMNS, TERMINAL_AUDIT_COLUMNS } from './audit-lines.ts';

const NGINX = { resource: 'pillars', namespace: 'collection:web', name: 'nginx' };

function buildEvent(
  verb: string,
  objectRef: object,
  code: number,
  notes: object = {},
  requestURI = '/x',
): ParsedEvent {
  const annotations = Object.fromEntries(
    Object.entries(notes).map(([name, text]) => [`colonnade/${name}`, text]),
  );
  const event: unknown = { verb, requestURI, objectRef, responseStatus: { code }, annotations };
  return event as ParsedEvent;
}

const describeEvent = (...args: Parameters<typeof buildEvent>) =>
  TERMINAL_AUDIT_COLUMNS.at(-1)?.format(buildEvent(...args));

test('a terminal says what became of a write', () => {
  for (const [code, notes, expected] of [
    [200, { result: 'written' }, 'changed nginx in web'],
    [202, { result: 'proposed', proposal: 'p1' }, 'proposed to change nginx in web (proposal p1)'],
    [200, { result: 'emergency', proposal: 'p1' }, 'changed nginx in web in an emergency (proposal p1)'],
    [403, { emergency: 'true' }, 'was not allowed to change nginx in web in an emergency'],
    [409, { result: 'held', cause: 'held' }, 'tried to change nginx in web, which needs approval'],
    [422, { cause: 'breaks_schema' }, 'failed to change nginx in web: it would break a schema'],
    [200, { restored: 'true', 'part-of': 'a1' }, 'put back nginx in web, as part of /x'],
    [200, { 'dry-run': 'true' }, 'previewed a request to change nginx in web'],
    [200, { 'part-of': 'a1' }, 'changed nginx in web, as part of /x'],
    [
      200,
      { result: 'applied', author: 'ed', proposal: 'p1', 'part-of': 'a1' },
      "applied ed's proposal to change nginx in web (proposal p1)",
    ],
  ] as const)
    assert.equal(describeEvent('update', NGINX, code, notes), expected);
});

test('a terminal names both ends of a move or a rename', () => {
  const from = { 'from-scope': 'collection:db;user:ann', 'from-name': 'pg' };
  const to = (scope: string, name: string) => ({ ...from, 'to-scope': scope, 'to-name': name });
  assert.equal(
    describeEvent('update', NGINX, 200, to('minion_id:web-9;master:m', 'pg')),
    'moved pg from db to web-9',
  );
  assert.equal(describeEvent('create', NGINX, 200, to(from['from-scope'], 'sql')), 'renamed pg to sql in db');
});

test('a terminal says what a request did, whatever its HTTP method', () => {
  const close = { resource: 'proposals', name: 'p1', subresource: 'close' };
  const motd = (namespace: string) => ({ resource: 'pillars', namespace, name: 'motd' });
  const files = { repository: 'main', commit: '0123456789abcdef', summary: 'no changes' };
  for (const [actual, expected] of [
    [describeEvent('update', { resource: 'protections', name: 'prod' }, 201), 'created protection prod'],
    [describeEvent('create', close, 200, { result: 'rejected', proposal: 'p1' }), 'rejected proposal p1'],
    [describeEvent('create', close, 200, { result: 'withdrawn', proposal: 'p1' }), 'withdrew proposal p1'],
    [describeEvent('create', close, 200), 'closed proposal p1'],
    [describeEvent('create', motd('minion'), 201, { minion: 'east/db-1' }), 'created motd in east/db-1'],
    [describeEvent('delete', motd('root'), 204, { environment: 'dev' }), 'deleted motd in environment dev'],
    [describeEvent('get', motd('root'), 404), 'failed to read motd in base'],
    [
      describeEvent('reveal', motd('root'), 200, {}, 'nats:colonnade.kms.v1.open.api'),
      'revealed motd in base or another environment (in crypto-kms)',
    ],
    [
      describeEvent('create', { resource: 'tokens' }, 201, { location: '/tokens/t1', summary: 'user: ed' }),
      'created token t1 (user: ed)',
    ],
    [describeEvent('update', { resource: 'review' }, 200, { summary: 'enabled' }), 'enabled reviews'],
    [
      describeEvent('create', { resource: 'pillars', subresource: 'apply' }, 200, files),
      'applied the files (repository: main, commit: 0123456789ab, no changes)',
    ],
    [
      describeEvent('gap', { resource: 'auditevents', name: '5-9' }, 500),
      'recorded a gap in the audit log (5-9)',
    ],
  ])
    assert.equal(actual, expected);
});

test('a pipe and CSV get the plain verb, object and result, which scripts compare', () => {
  const notes = { result: 'applied', author: 'ed', 'part-of': 'a1' };
  const event = buildEvent('update', NGINX, 200, notes, '/proposals/p1/apply');
  assert.deepEqual(
    PIPED_AUDIT_COLUMNS.slice(2).map(({ format }) => format(event)),
    ['update', 'pillars/collection:web/nginx', '200 by /proposals/p1/apply', 'a1'],
  );
});
