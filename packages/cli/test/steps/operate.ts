import assert from 'node:assert/strict';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { VERSION } from '@colonnade/service-kit/version';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
/** Gives each mode its own profiles, and clears the variables that would override them. */
const getIsolatedEnv = ({ dir }: StepContext) => ({
  XDG_CONFIG_HOME: path.join(dir, 'config'),
  COLONNADE_URL: '',
  COLONNADE_TOKEN_FILE: '',
});

/** Steps for profiles, status, the audit log and the stores. */
export const OPERATE_STEPS: readonly CliStep[] = [
  {
    command: 'login',
    args: (context) => [
      '--url',
      context.captured.url ?? '',
      '--token-file',
      context.captured.tokenFile ?? '',
      '--profile',
      'main',
    ],
    env: getIsolatedEnv,
    output: /profile +main/,
    async after({ dir }) {
      const file = path.join(dir, 'config', 'colonnade', 'profiles.json');
      assert.equal((await stat(file)).mode & 0o777, 0o600);
    },
  },
  { command: 'profile list', args: () => [], env: getIsolatedEnv, output: /\* +main +http/, readOnly: true },
  { command: 'profile use', args: () => ['main'], env: getIsolatedEnv, output: /main/ },
  { command: 'logout', args: () => [], env: getIsolatedEnv, output: /removed the token from profile/ },
  {
    command: 'profile delete',
    args: (context) => ['main', ...yesIfPiped(context)],
    env: getIsolatedEnv,
    keystrokes: YES,
    output: /removed/,
  },
  { command: 'completion', args: () => ['bash'], output: /complete -F _colonnade colonnade/, readOnly: true },
  {
    command: 'status',
    args: () => [],
    output: new RegExp(`audit-sink +${VERSION}.*pillar-api +${VERSION}.*AUDIT.*AUDIT/file +\\d+`, 'su'),
    readOnly: true,
  },
  {
    command: 'bus creds',
    args: ({ dir }) => ['--dir', path.join(dir, 'nats')],
    output: /hook-runner +U[A-Z2-7]{55} +\S+hook-runner\.nk/,
    readOnly: true,
    async after({ dir }) {
      const getNatsPath = (name: string) => path.join(dir, 'nats', name);
      assert.equal((await stat(getNatsPath('operator.nk'))).mode & 0o777, 0o600);
      assert.match(
        await readFile(getNatsPath('nkeys.conf'), 'utf8'),
        /^NATS_NKEY_OPERATOR: U[A-Z2-7]{55}$/mu,
      );
    },
  },
  {
    command: 'bridge-key',
    args: ({ dir }) => [path.join(dir, 'bridge-key')],
    output: /[A-Za-z0-9+/]{43}=/,
    readOnly: true,
    async after({ dir }) {
      assert.equal((await stat(path.join(dir, 'bridge-key'))).mode & 0o777, 0o600);
    },
  },
  {
    command: 'audit find',
    args: () => ['--verb', 'create', '--resource', 'pillars', '--since', '1h'],
    output: /bootstrap-admin +(?:create +pillars\/root|20[01] .*created \S+ in base)/,
    readOnly: true,
    json: 'lines',
  },
  {
    command: 'audit list',
    args: () => ['--kind', 'change', '--resource', 'pillars', '--since', '1h'],
    output: /create +pillars +root|created \S+ in base/,
    readOnly: true,
  },
  { command: 'health', args: () => [], output: /problems +\d/, readOnly: true },
  {
    command: 'audit tail',
    args: () => ['--lines', '3', '--once', '--verb', 'create', '--user', 'bootstrap-admin'],
    output: /bootstrap-admin {2}create/,
    readOnly: true,
    json: 'lines',
  },
  {
    command: 'audit verify',
    args: () => [],
    output: /anchors that agree +\d+[\s\S]*first fault +none/,
    readOnly: true,
  },
  {
    command: 'audit dead',
    args: () => [],
    output: /webhook {2}refused_by_webhook {2}HTTP 422 {2}seq 7 {2}poison-1/,
    readOnly: true,
    json: 'lines',
  },
  {
    command: 'events dead',
    args: () => ['--service', 'shop'],
    output:
      /SERVICE +REASON[\s\S]*shop +schema_refused +data\.total: must be integer +[\w-]{36} +order\.placed +1/,
    terminalOutput: /order\.placed from shop\nreason +schema_refused: data\.total: must be integer/,
    readOnly: true,
    json: 'lines',
  },
  {
    command: 'audit replay',
    args: (context) => [
      '--verb',
      'create',
      '--webhook-config',
      context.captured.webhook ?? '',
      '--qps',
      '1000',
    ],
    output: /Sent [1-9]/,
  },
  {
    command: 'store copy',
    args: (context) => [
      '--from',
      `sqlite://${context.captured.store}`,
      '--to',
      `sqlite://${path.join(context.dir, 'copy.sqlite')}`,
    ],
    output: /pillars +[1-9]\d* rows/,
  },
  {
    command: 'adopt',
    args: (context) => [
      '--store',
      context.captured.mongo ?? '',
      '--by',
      'ann',
      ...mongoUserArgs(context),
      '--dry-run',
    ],
    output: /in place +yes[\s\S]*fit +1\n[\s\S]*confirm +[0-9a-f]{64}/,
    readOnly: true,
  },
  {
    command: 'adopt',
    args: (context) => [
      '--store',
      context.captured.mongo ?? '',
      '--by',
      'ann',
      ...mongoUserArgs(context),
      ...yesIfPiped(context),
    ],
    keystrokes: YES,
    output: /adopted +1/,
  },
];

function mongoUserArgs({ captured }: StepContext): string[] {
  return captured.mongoUser === undefined
    ? []
    : ['--user', captured.mongoUser, '--password-file', captured.mongoPassword ?? ''];
}
