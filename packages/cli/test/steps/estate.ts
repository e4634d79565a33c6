import assert from 'node:assert/strict';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
/** A pipe can't answer prompts, so it needs --yes. */
const yesIfPiped = ({ mode }: { mode: string }) => (mode === 'pipe' ? ['--yes'] : []);

/** Steps that create, show, change and delete collections, minions, masters and tokens. */
export const ESTATE_STEPS: readonly CliStep[] = [
  {
    command: 'collection create',
    args: (context) => [context.uniqueName('shop'), '--name', 'Shops'],
    output: /^Created collection \w+-shop\nNext: /,
  },
  {
    command: 'collection create',
    args: (context) => [context.uniqueName('east'), '--parent', context.uniqueName('shop')],
    output: /-east under \w+-shop/,
  },
  { command: 'collection list', args: () => [], output: /ID +NAME[\s\S]*-shop/, readOnly: true },
  {
    command: 'collection get',
    args: (context) => [context.uniqueName('east')],
    output: /ancestors +\w+-shop/,
    readOnly: true,
  },
  {
    command: 'collection set',
    args: (context) => [context.uniqueName('east'), '--top', '--name', 'East'],
    output: /named "East", at the top level/,
  },
  {
    command: 'collection rule set',
    args: (context) => [context.uniqueName('east'), '--file', path.join(context.dir, '..', 'rule.yaml')],
    output: /Saved the rule of collection/,
  },
  {
    command: 'collection rule delete',
    args: (context) => [context.uniqueName('east'), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted the rule of collection/,
  },
  {
    command: 'master create',
    args: (context) => [
      context.uniqueName('salt'),
      '--env',
      'prod',
      '--save',
      path.join(context.dir, 'credentials'),
    ],
    output: /^Created master [\s\S]*bridge_key +[A-Za-z0-9+/]{43}=/,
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
    output: /ID +ENVS[\s\S]*-salt +prod/,
    terminalOutput: /-salt +prod/,
    readOnly: true,
  },
  {
    command: 'master set',
    args: (context) => [
      context.uniqueName('salt'),
      '--env',
      'prod',
      '--env',
      'stage',
      '--on-unknown-minion',
      'refuse',
    ],
    output: /environments: prod, stage; unknown minions: refuse/,
  },
  {
    command: 'master enrol',
    args: (context) => [context.uniqueName('salt'), '--expires-in', '600'],
    output: /^Created enrollment [\s\S]*\ntoken {2}cole_\S{40}/,
  },
  {
    command: 'master token create',
    args: (context) => [context.uniqueName('salt'), '--token-lifetime', '3600'],
    output: /^Created token (?<jti>\S+) [\s\S]*\ntoken {2}\S{40}/,
    capture: { jti: 'jti' },
  },
  {
    command: 'master get',
    args: (context) => [context.uniqueName('salt')],
    output: /token_ids +\S+, \S+/,
    terminalOutput: /\S{36} +token/,
    readOnly: true,
  },
  {
    command: 'master token delete',
    args: (context) => [context.uniqueName('salt'), context.captured.jti ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted token [\w-]+ of master/,
  },
  {
    command: 'service create',
    args: (context) => [
      context.uniqueName('shop'),
      '--type',
      `order.placed=${path.join(context.dir, '..', 'order.yaml')}`,
      '--type',
      'order.paid',
    ],
    output: /^Created service \w+-shop/,
  },
  {
    command: 'service list',
    args: () => [],
    output: /TYPES[\s\S]*-shop +order\.placed, order\.paid/,
    terminalOutput: /-shop +order\.placed, order\.paid/,
    readOnly: true,
  },
  {
    command: 'service enrol',
    args: (context) => [context.uniqueName('shop'), '--expires-in', '600'],
    output: /^Created enrollment (?<id>\S+) [\s\S]*\ntoken {2}cole_\S{40}/,
    capture: { enrolment: 'id' },
  },
  {
    command: 'service get',
    args: (context) => [context.uniqueName('shop')],
    output: /enrolment_ids +\S{36}/,
    terminalOutput: /ENROLLMENT\n\S{36}/,
    readOnly: true,
  },
  {
    command: 'service unenrol',
    args: (context) => [context.uniqueName('shop'), context.captured.enrolment ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted enrollment \S{36}/,
  },
  {
    command: 'service set',
    args: (context) => [context.uniqueName('shop'), '--clear-types', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Saved service/,
  },
  {
    command: 'service delete',
    args: (context) => [context.uniqueName('shop'), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted service \S+-shop/,
  },
  {
    command: 'inventory send',
    args: (context) => [
      context.uniqueName('salt'),
      'web-2',
      '--file',
      path.join(context.dir, '..', 'inventory.yaml'),
    ],
    output: /web-2, which is pending/,
  },
  {
    command: 'inventory list',
    args: (context) => ['--master', context.uniqueName('salt'), '--state', 'pending'],
    output: /MASTER +MINION +STATE[\s\S]*-salt +web-2 +pending/,
    readOnly: true,
  },
  {
    command: 'inventory get',
    args: (context) => [context.uniqueName('salt'), 'web-2'],
    output: /facts +\{"os":\{"name":"Debian"\}\}/,
    terminalOutput: /name: Debian/,
    readOnly: true,
  },
  {
    command: 'inventory delete',
    args: (context) => [context.uniqueName('salt'), 'web-2', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /web-2/,
  },
  {
    command: 'minion set',
    args: (context) => [
      context.uniqueName('salt'),
      'web-1',
      '--collection',
      context.uniqueName('shop'),
      '--collection',
      context.uniqueName('east'),
    ],
    output: /is in \w+-shop, \w+-east/,
  },
  {
    command: 'minion remove',
    keystrokes: YES,
    args: (context) => [
      context.uniqueName('salt'),
      'web-1',
      '--collection',
      context.uniqueName('shop'),
      ...yesIfPiped(context),
    ],
    output: /is in \w+-east\n/,
  },
  {
    command: 'minion add',
    args: (context) => [context.uniqueName('salt'), 'web-1', '--collection', context.uniqueName('shop')],
    output: /is in \w+-east, \w+-shop\n/,
  },
  {
    command: 'minion set',
    args: (context) => [context.uniqueName('salt'), 'web-1', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /is in no collection\n/,
  },
  {
    command: 'minion get',
    args: (context) => [context.uniqueName('salt'), 'web-1'],
    output: /id +web-1/,
    terminalOutput: /^minion +web-1/,
    readOnly: true,
  },
  { command: 'minion list', args: () => ['--search', 'EB-'], output: /MASTER[\s\S]*web-1/, readOnly: true },
  {
    command: 'minion list',
    args: (context) => [context.uniqueName('salt')],
    output: /MASTER[\s\S]*web-1/,
    readOnly: true,
  },
  {
    command: 'minion delete',
    args: (context) => [context.uniqueName('salt'), 'web-1', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /web-1/,
  },
  {
    command: 'master delete',
    args: (context) => [context.uniqueName('salt'), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /-salt/,
  },
  {
    command: 'collection delete',
    args: (context) => [context.uniqueName('east'), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /-east/,
  },
  {
    command: 'token create',
    args: (context) => [
      context.uniqueName('ann'),
      '--role',
      'viewer',
      '--scope',
      'editor:collections=shop;name_prefixes=app_,web_',
    ],
    output: /^Created token (?<id>\S+) for \w+-ann[\s\S]*\ntoken {2}col_/,
    capture: { token: 'id' },
  },
  { command: 'token list', args: () => [], output: /USER +ROLES[\s\S]*-ann +viewer/, readOnly: true },
  {
    command: 'token delete',
    args: (context) => [context.captured.token ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted token/,
  },
  { command: 'whoami', args: () => [], output: /bootstrap-admin/, readOnly: true },
  { command: 'limits', args: () => [], output: /valueBytes +262144/, readOnly: true },
  {
    command: 'revocation create',
    args: (context) => ['--user', context.uniqueName('eve')],
    output: /Created revocation (?<id>\S+)/,
    capture: { revocation: 'id' },
  },
  {
    command: 'key list',
    args: () => [],
    output: /KID[\s\S]*active/,
    terminalOutput: /active .* ago/,
    readOnly: true,
  },
  { command: 'key rotate', args: () => ['pillars'], output: /Created key version pillars-v/ },
  {
    command: 'key rewrap',
    args: () => ['pillars', '--wait'],
    output: /Every secret is encrypted with pillars-v/,
  },
  {
    command: 'key min-version',
    args: (context) => ['pillars', '1', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /is now 1/,
  },
  {
    command: 'key destroy',
    args: (context) => ['pillars', '1', ...yesIfPiped(context)],
    keystrokes: YES,
    code: 5,
    output: /can still decrypt|is active/,
    json: 'none',
  },
  { command: 'key undestroy', args: () => ['pillars', '1'], code: 5, output: /not destroyed/, json: 'none' },
  {
    command: 'ca create',
    args: (context) => [context.uniqueName('ca'), '--hosts', '*/*.example', '--names', '*.svc.example'],
    output: /Created CA/,
  },
  { command: 'ca list', args: () => [], output: /NAME +STATE[\s\S]*-ca +steady/, readOnly: true },
  { command: 'ca rotate', args: (context) => [context.uniqueName('ca')], output: /state trusting-new/ },
  { command: 'revocation list', args: () => [], output: /USER[\s\S]*-eve/, readOnly: true },
  {
    command: 'revocation delete',
    args: (context) => [context.captured.revocation ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /Deleted revocation/,
  },
];
