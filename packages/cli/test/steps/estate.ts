import assert from 'node:assert/strict';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep } from '../support.ts';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
/** A pipe can't answer prompts, so it needs --yes. */
const yesIfPiped = ({ mode }: { mode: string }) => (mode === 'pipe' ? ['--yes'] : []);

/** Steps that create, show, change and delete collections, minions, masters and tokens. */
export const ESTATE_STEPS: readonly CliStep[] = [
  {
    command: 'collection create',
    args: (context) => [context.own('shop'), '--name', 'Shops'],
    shows: /^Created collection \w+-shop\nNext: /,
  },
  {
    command: 'collection create',
    args: (context) => [context.own('east'), '--parent', context.own('shop')],
    shows: /-east under \w+-shop/,
  },
  { command: 'collection list', args: () => [], shows: /ID +NAME[\s\S]*-shop/, reads: true },
  {
    command: 'collection get',
    args: (context) => [context.own('east')],
    shows: /ancestors +\w+-shop/,
    reads: true,
  },
  {
    command: 'collection set',
    args: (context) => [context.own('east'), '--top', '--name', 'East'],
    shows: /named "East", at the top level/,
  },
  {
    command: 'collection rule set',
    args: (context) => [context.own('east'), '--file', path.join(context.dir, '..', 'rule.yaml')],
    shows: /Saved the rule of collection/,
  },
  {
    command: 'collection rule delete',
    args: (context) => [context.own('east'), ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted the rule of collection/,
  },
  {
    command: 'master create',
    args: (context) => [
      context.own('salt'),
      '--env',
      'prod',
      '--save',
      path.join(context.dir, 'credentials'),
    ],
    shows: /^Created master [\s\S]*bridge_key +[A-Za-z0-9+/]{43}=/,
    async after(context) {
      for (const name of ['token', 'redis-password', 'users.acl']) {
        const file = path.join(context.dir, 'credentials', name);
        assert.equal((await stat(file)).mode & 0o777, 0o600);
        assert.ok((await readFile(file, 'utf8')).length > 20);
      }
    },
  },
  {
    command: 'master list',
    args: () => [],
    shows: /ID +ENVS[\s\S]*-salt +prod/,
    tells: /-salt +prod/,
    reads: true,
  },
  {
    command: 'master set',
    args: (context) => [
      context.own('salt'),
      '--env',
      'prod',
      '--env',
      'stage',
      '--on-unknown-minion',
      'refuse',
    ],
    shows: /environments: prod, stage; unknown minions: refuse/,
  },
  {
    command: 'master enrol',
    args: (context) => [context.own('salt'), '--expires-in', '600'],
    shows: /^Created enrollment [\s\S]*\ncole_\S{40}/,
  },
  {
    command: 'master token create',
    args: (context) => [context.own('salt'), '--token-lifetime', '3600'],
    shows: /^Created token (?<jti>\S+) [\s\S]*\n\S{40}/,
    keep: { jti: 'jti' },
  },
  {
    command: 'master get',
    args: (context) => [context.own('salt')],
    shows: /token_ids +\S+, \S+/,
    tells: /\S{36} +token/,
    reads: true,
  },
  {
    command: 'master token delete',
    args: (context) => [context.own('salt'), context.kept.jti ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted token [\w-]+ of master/,
  },
  {
    command: 'service create',
    args: (context) => [
      ...[context.own('shop'), '--type', `order.placed=${path.join(context.dir, '..', 'order.yaml')}`],
      ...['--type', 'order.paid'],
    ],
    shows: /^Created service \w+-shop/,
  },
  {
    command: 'service list',
    args: () => [],
    shows: /TYPES[\s\S]*-shop +order\.placed, order\.paid/,
    tells: /-shop +order\.placed, order\.paid/,
    reads: true,
  },
  {
    command: 'service enrol',
    args: (context) => [context.own('shop'), '--expires-in', '600'],
    shows: /^Created enrollment (?<id>\S+) [\s\S]*\ncole_\S{40}/,
    keep: { enrolment: 'id' },
  },
  {
    command: 'service get',
    args: (context) => [context.own('shop')],
    shows: /enrolment_ids +\S{36}/,
    tells: /ENROLLMENT\n\S{36}/,
    reads: true,
  },
  {
    command: 'service unenrol',
    args: (context) => [context.own('shop'), context.kept.enrolment ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted enrollment \S{36}/,
  },
  {
    command: 'service set',
    args: (context) => [context.own('shop'), '--clear-types', ...yesIfPiped(context)],
    types: YES,
    shows: /Saved service/,
  },
  {
    command: 'service delete',
    args: (context) => [context.own('shop'), ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted service \S+-shop/,
  },
  {
    command: 'inventory send',
    args: (context) => [
      context.own('salt'),
      'web-2',
      '--file',
      path.join(context.dir, '..', 'inventory.yaml'),
    ],
    shows: /web-2, which is pending/,
  },
  {
    command: 'inventory list',
    args: (context) => ['--master', context.own('salt'), '--state', 'pending'],
    shows: /MASTER +MINION +STATE[\s\S]*-salt +web-2 +pending/,
    reads: true,
  },
  {
    command: 'inventory get',
    args: (context) => [context.own('salt'), 'web-2'],
    shows: /facts +\{"os":\{"name":"Debian"\}\}/,
    tells: /name: Debian/,
    reads: true,
  },
  {
    command: 'inventory delete',
    args: (context) => [context.own('salt'), 'web-2', ...yesIfPiped(context)],
    types: YES,
    shows: /web-2/,
  },
  {
    command: 'minion set',
    args: (context) => [
      context.own('salt'),
      'web-1',
      '--collection',
      context.own('shop'),
      '--collection',
      context.own('east'),
    ],
    shows: /is in \w+-shop, \w+-east/,
  },
  {
    command: 'minion remove',
    types: YES,
    args: (context) => [context.own('salt'), 'web-1', '--collection', context.own('shop')],
    shows: /is in \w+-east\n/,
  },
  {
    command: 'minion add',
    args: (context) => [context.own('salt'), 'web-1', '--collection', context.own('shop')],
    shows: /is in \w+-east, \w+-shop\n/,
  },
  {
    command: 'minion set',
    args: (context) => [context.own('salt'), 'web-1'],
    types: YES,
    shows: /is in no collection\n/,
  },
  {
    command: 'minion get',
    args: (context) => [context.own('salt'), 'web-1'],
    shows: /id +web-1/,
    tells: /^minion +web-1/,
    reads: true,
  },
  { command: 'minion list', args: () => ['--search', 'EB-'], shows: /MASTER[\s\S]*web-1/, reads: true },
  {
    command: 'minion list',
    args: (context) => [context.own('salt')],
    shows: /MASTER[\s\S]*web-1/,
    reads: true,
  },
  {
    command: 'minion delete',
    args: (context) => [context.own('salt'), 'web-1', ...yesIfPiped(context)],
    types: YES,
    shows: /web-1/,
  },
  {
    command: 'master delete',
    args: (context) => [context.own('salt'), ...yesIfPiped(context)],
    types: YES,
    shows: /-salt/,
  },
  {
    command: 'collection delete',
    args: (context) => [context.own('east'), ...yesIfPiped(context)],
    types: YES,
    shows: /-east/,
  },
  {
    command: 'token create',
    args: (context) => [
      context.own('ann'),
      '--role',
      'viewer',
      '--scope',
      'editor:collections=shop;name_prefixes=app_,web_',
    ],
    shows: /^Created token (?<id>\S+) for \w+-ann[\s\S]*\ncol_/,
    keep: { token: 'id' },
  },
  { command: 'token list', args: () => [], shows: /USER +ROLES[\s\S]*-ann +viewer/, reads: true },
  {
    command: 'token delete',
    args: (context) => [context.kept.token ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted token/,
  },
  { command: 'whoami', args: () => [], shows: /bootstrap-admin/, reads: true },
  { command: 'limits', args: () => [], shows: /valueBytes +262144/, reads: true },
  {
    command: 'revocation create',
    args: (context) => ['--user', context.own('eve')],
    shows: /Created revocation (?<id>\S+)/,
    keep: { revocation: 'id' },
  },
  { command: 'key list', args: () => [], shows: /KID[\s\S]*active/, tells: /active .* ago/, reads: true },
  { command: 'key rotate', args: () => ['pillars'], shows: /Created key version pillars-v/ },
  {
    command: 'key rewrap',
    args: () => ['pillars', '--wait'],
    shows: /Every secret is encrypted with pillars-v/,
  },
  {
    command: 'key min-version',
    args: (context) => ['pillars', '1', ...yesIfPiped(context)],
    types: YES,
    shows: /is now 1/,
  },
  {
    command: 'key destroy',
    args: (context) => ['pillars', '1', ...yesIfPiped(context)],
    types: YES,
    code: 5,
    shows: /can still decrypt|is active/,
    json: 'none',
  },
  { command: 'key undestroy', args: () => ['pillars', '1'], code: 5, shows: /not destroyed/, json: 'none' },
  {
    command: 'ca create',
    args: (context) => [context.own('ca'), '--hosts', 'salt/*.example', '--names', '*.svc.example'],
    shows: /Created CA/,
  },
  { command: 'ca list', args: () => [], shows: /NAME +STATE[\s\S]*-ca +steady/, reads: true },
  { command: 'ca rotate', args: (context) => [context.own('ca')], shows: /state trusting-new/ },
  { command: 'revocation list', args: () => [], shows: /USER[\s\S]*-eve/, reads: true },
  {
    command: 'revocation delete',
    args: (context) => [context.kept.revocation ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /Deleted revocation/,
  },
];
