import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EstateFileRecord, SECRET_MASK } from '@colonnade/contracts';
import { finishSteps, readEstateFolder } from '@colonnade/estate-files';
import { fromPlain } from '@colonnade/value';
import { createMarker } from '@colonnade/value/outline';
import { createSuspectedSecretRowPredicate } from './conceal.ts';
import { formatPlanMarkdown } from './plan-markdown.ts';
import { buildPlanView } from './plan-view.ts';
import {
  createSuspectInRecordsPredicate,
  findSuspectedSecrets,
  withExportedNotSecretPaths,
} from './suspected-secrets.ts';

const pillar = (name: string, value: object) =>
  ({ kind: 'pillar', name, form: fromPlain(value) }) as EstateFileRecord;
const findSuspectPaths = (name: string, value: object, not_secret: string[] = []) =>
  findSuspectedSecrets(pillar(name, value), { not_secret }).map(({ path, secretKeyPath }) => [
    path,
    secretKeyPath,
  ]);

test('accepts the values that the export leaves unencrypted', () => {
  const proxy = {
    locations: [{ proxy_pass: 'http://127.0.0.1:8001' }],
    ssl_certificate_key: '/etc/ssl/site.key',
  };
  assert.deepEqual(findSuspectPaths('proxy', { ...proxy, pass: 2n }), []);
  assert.deepEqual(findSuspectPaths('colonnade_merge', { app_secrets: 'deep' }), []);
});

test('finds secrets by their keys and by their text, unless they are listed', () => {
  const site = {
    tls: '-----BEGIN PRIVATE KEY-----\nAA',
    db_url: 'postgres://app:pw@db/app',
    users: [{ password: 'hunter' }],
    passwords: { ann: 1234n },
    token_ttl: 3600n,
    ssh_public_key: 'ssh-ed25519 AAAAC3',
  };
  assert.deepEqual(findSuspectPaths('site', site), [
    ['site:tls', undefined],
    ['site:db_url', undefined],
    ['site:users:*:password', 'site:users:*:password'],
    ['site:passwords:ann', 'site:passwords'],
  ]);
  assert.deepEqual(
    findSuspectPaths('site', site, ['site:users:*:password', 'site:passwords', 'site:tls', '*url']),
    [],
  );
});

test('the values that an export was told to leave plain are not asked about again', () => {
  const db = pillar('db', { password: 'a', token: 'b', users: [{ password: 'c', token: 'd' }] });
  const plainPathsPillar = pillar('colonnade_plain', [
    'db:password',
    'db:users:password',
    'db:users:0:token',
  ]);
  const findRemaining = (id: string) =>
    findSuspectedSecrets(
      db,
      withExportedNotSecretPaths({}, [
        { ...plainPathsPillar, scope: { kind: 'collection', id } } as EstateFileRecord,
      ]),
    ).map(({ path }) => path);
  assert.deepEqual(findRemaining('m1.00-plain'), ['db:token']);
  assert.equal(findRemaining('web').length, 4);
});

test('a remembered position in a list covers no other value', () => {
  const plainPathsPillar = pillar('colonnade_plain', ['db:0']);
  const scope = { kind: 'collection', id: 'm1.00-plain' };
  const settings = withExportedNotSecretPaths({}, [{ ...plainPathsPillar, scope } as EstateFileRecord]);
  const findRemaining = (value: object) =>
    findSuspectedSecrets(pillar('db', value), settings).map(({ text }) => text);
  assert.deepEqual(findRemaining([{ password: 'a' }, { password: 'b' }]), ['b']);
  assert.deepEqual(findRemaining({ password: 'c' }), ['c']);
});

test('a value counts as stored only with the same path and text', () => {
  const isStored = createSuspectInRecordsPredicate([pillar('db', { passwords: ['one'], token: 'two' })]);
  const edited = pillar('db', { passwords: ['new', 'one'], token: 'one' });
  assert.deepEqual(findSuspectedSecrets(edited, {}).map(isStored), [false, true, false]);
});

test('Markdown shows neither likely secrets, nor their old values, nor their copies', () => {
  const change = { op: 'update', kind: 'pillar', scope: 'base', secret: false } as const;
  const effect = { count: 1, minions: ['m/a'], new_minion: false };
  const plan = {
    problems: [],
    changes: [
      { ...change, path: 'db:users:0:pass', before: 'hunter-old', after: null },
      { ...change, path: 'db:api_key', before: 'listed-1', after: 'listed-2' },
      { ...change, path: 'db:port', before: 1n, after: 2n },
    ],
    effects: {
      affected: 1,
      changes: [
        { ...effect, path: 'motd', after: 'log in with hunter"kept' },
        { ...effect, path: 'copy', before: ['hunter-old'] },
        { ...effect, path: 'app', after: fromPlain({ url: 'postgres://app:hunter@db/app' }) },
        { ...effect, path: 'shop', after: fromPlain({ host: 'shop-1', password: SECRET_MASK }) },
      ],
      broken: [],
      more: false,
    },
  };
  const records = [
    { record: pillar('db', { password: 'hunter"kept' }), file: 'base.yaml', findLine: () => 1 },
  ];
  const shouldConceal = createSuspectedSecretRowPredicate(plan, {
    records,
    settings: { not_secret: ['db:api_key'] },
  });
  const markdown = formatPlanMarkdown(buildPlanView(plan, { values: true, shouldConceal }));
  assert.doesNotMatch(markdown, /hunter/u);
  assert.equal(markdown.match(/not shown: looks like a secret/gu)?.length, 4);
  assert.match(markdown, /"listed-1" -> "listed-2".*1 -> 2.*shop-1/su);
});

const buildShopFiles = (db: string) => ({
  ...finishSteps(readEstateFolder([['collections/shop.yaml', `pillars:\n  db:\n    port: 1\n    ${db}\n`]])),
  folder: 'estate',
});

test('a plain value that replaces a secret is left out of Markdown, whatever its key', () => {
  const change = { op: 'update', kind: 'pillar', scope: 'collection shop', secret: true } as const;
  const effect = { count: 1, minions: ['m/a'], new_minion: false };
  const plan = {
    problems: [],
    changes: [
      { ...change, path: 'db:root', before: createMarker('!generate', 'password'), after: 'hunter-1' },
      { ...change, path: 'db:peers:0', before: createMarker('!sealed', '89b8207d6f38'), after: 'hunter-2' },
      { ...change, op: 'create' as const, path: 'override', after: 'hunter-3', secret: false },
    ],
    effects: {
      affected: 1,
      changes: [
        { ...effect, path: 'motd', after: 'use hunter-1' },
        { ...effect, path: 'override', before: SECRET_MASK, after: 'hunter-3', secret: 'lost' as const },
      ],
      broken: [],
      more: false,
    },
  };
  const files = buildShopFiles('root: hunter-1');
  const shouldConceal = createSuspectedSecretRowPredicate(plan, files);
  const markdown = formatPlanMarkdown(buildPlanView(plan, { values: true, shouldConceal }));
  assert.match(markdown, /override .*\(no longer encrypted\)/u);
  assert.doesNotMatch(markdown, /hunter/u);
});
