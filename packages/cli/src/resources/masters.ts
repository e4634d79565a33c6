import type { OperationResponse } from '@colonnade/api-client';
import { defineApiCommand, IF_MATCH_OPTION, readModifyWrite } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeMaster } from '../descriptions/estate.ts';
import { usageError } from '../errors.ts';
import {
  assertCanCreateFiles,
  buildEnrollBody,
  ENROLL_OPTIONS,
  saveCredentials,
} from '../host/token-files.ts';
import { createMasterWithInstaller } from '../master-installer/from-api.ts';
import { INSTALLER_OPTION } from '../master-installer/installer-file.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss, describeListChange } from '../terminal/losses.ts';
import { parseOptionalSeconds } from '../terminal/option-values.ts';
import { getAllFields, showResult } from '../terminal/results.ts';
import { formatAge } from '../terminal/times.ts';
import { printWriteSummary } from '../terminal/write-summary.ts';

const args = { id: { help: 'logical master' } } as const;
const options = {
  env: {
    value: 'NAME',
    repeat: true,
    orArgument: true,
    help: 'an environment that its minions may request besides base; repeatable',
  },
  serve: {
    value: 'WHAT',
    choices: ['live', 'generation'],
    help: 'what its minions get: live (the current pillars, even if a hook rejects them) or generation (only what their hooks accepted, the default while a node-ready hook is installed)',
  },
  'on-unknown-minion': {
    value: 'WHAT',
    choices: ['register', 'refuse'],
    help: 'how to handle a request from an unknown minion: register or refuse',
  },
} as const;
const LIFETIME_OPTION = {
  'token-lifetime': {
    value: 'SPAN',
    help: 'how long its token is valid: seconds, or 90m, 8h, 7d (default: ten years)',
  },
} as const;

export const MASTER_COMMANDS = [
  defineCommand({
    path: 'master create',
    group: 'register Salt masters and write out the Salt module',
    summary: 'register a Salt master, or a failover group of masters',
    details:
      'With --installer, the credentials go into one script that connects the master. That also works for a registered master, and revokes nothing: if FILE is its earlier installer, only tokens near expiry are renewed. Unless Colonnade runs under "colonnade start", the first installer needs --options. Without --installer, the token and the Redis password are shown only once. With --save, they are instead written to the new files token, redis-password and users.acl, with mode 0600. If the installation has a sealed bridge, the command also shows the bridge_key option for Salt.',
    args: { id: { help: 'logical master: A–Z a–z 0–9 . _ -' } },
    options: {
      ...options,
      ...LIFETIME_OPTION,
      save: { value: 'DIR', help: 'write the credentials to this folder instead of showing them' },
      ...INSTALLER_OPTION,
      options: {
        value: 'FILE',
        help: 'for --installer: the Salt module’s options as YAML, such as host, port and tls.ca. Files that they name are included',
      },
    },
    examples: [
      ['master create salt-east --env prod --save salt-east', 'save the credentials to files'],
      ['master create salt-south --installer join-south', 'then, on the master: sh join-south'],
      ['master create salt-west --on-unknown-minion refuse', 'serve only registered minions'],
    ],
    calls: ['POST /masters'],
    async run(session, { args: { id }, options: { env, save, installer, ...otherOptions } }) {
      const body = {
        id,
        envs: [...env],
        on_unknown_minion: otherOptions['on-unknown-minion'],
        serve: otherOptions.serve,
        token_lifetime_s: parseOptionalSeconds('token-lifetime', otherOptions['token-lifetime']),
      };
      if (installer !== undefined && save !== undefined) throw usageError('use either --installer or --save');
      if (installer !== undefined)
        return await createMasterWithInstaller(session, body, installer, otherOptions.options);
      if (otherOptions.options !== undefined) throw usageError('--options needs --installer');
      const api = session.api();
      if (save !== undefined) await assertCanCreateFiles(save, ['token', 'redis-password', 'users.acl']);
      const created = await api.call('POST /masters', { body });
      const { token, bridge, ...master } = created;
      const { redis_user: user, redis_password } = bridge;
      const rules = bridge.redis_acl_rules.join(' ');
      const bridgeKeyField: Record<string, string> =
        bridge.bridge_key === undefined ? {} : { bridge_key: bridge.bridge_key };
      if (save !== undefined) {
        await saveCredentials(save, {
          token: token.token,
          'redis-password': redis_password,
          'users.acl': `user ${user} ${rules}`,
        });
      }
      if (await printWriteSummary(session, master, formatCredentialLines(created, save))) return;
      if (save !== undefined) {
        session.out.note(`token, redis-password and users.acl are in the folder ${save}`);
        return await showResult(session, { ...master, redis_user: user, ...bridgeKeyField }, getAllFields);
      }
      session.out.note('the token and the password are shown only once: save them now');
      await showResult(session, created, () => [
        ...getAllFields(master),
        ['token', token.token],
        ['token_expires_at', token.expires_at],
        ['redis_user', user],
        ['redis_password', redis_password],
        ['redis_acl', `ACL SETUSER ${user} ${rules}`],
        ...getAllFields(bridgeKeyField),
      ]);
    },
  }),
  defineApiCommand('master delete', {
    summary: 'delete a master that has no minions, and revoke its tokens',
    details: 'Its inventory tokens are deleted too. Its Redis user is not; remove it with ACL DELUSER.',
    args,
    examples: [['master delete salt-west --yes', 'without asking']],
    confirmation: ({ id }) => `delete master ${id}`,
    calls: 'DELETE /masters/:id',
    print: (session, _response, { args: { id } }) => showResult(session, { id }, getAllFields),
  }),
  defineApiCommand('master enrol', {
    summary: 'create a one-time token that a master’s host exchanges for an identity',
    details:
      'Copy the token to the host, where the colonnade_identity engine exchanges it. To revoke the identity, pass its ID to "master token delete".',
    args,
    options: ENROLL_OPTIONS,
    examples: [['master enrol salt-east --save enrol', 'save the token to a file']],
    calls: 'POST /masters/:id/enrolments',
    body: buildEnrollBody,
    createsToken: true,
  }),
  defineApiCommand('master get', {
    summary: 'show a master and its token IDs',
    details:
      'On a terminal or with --json, it also shows the kind, expiry and last use of each token, and each host’s module version and setup advice.',
    args,
    examples: [['master get salt-east', 'one master']],
    calls: 'GET /masters/:id',
    fields: ({ credentials: _credentials, hosts: _hosts, ...master }) => getAllFields(master),
    describe: describeMaster,
  }),
  defineApiCommand('master list', {
    summary: 'list Salt masters',
    examples: [['master list', 'all of them']],
    calls: 'GET /masters',
    columns: { ID: 'id', ENVS: 'envs', 'UNKNOWN MINIONS': 'on_unknown_minion', TOKENS: 'token_ids' },
    terminalColumns: {
      ID: 'id',
      ENVIRONMENTS: 'envs',
      'UNKNOWN MINIONS': 'on_unknown_minion',
      TOKENS: ({ token_ids }) => String(token_ids.length),
    },
  }),
  defineCommand({
    path: 'master set',
    summary: 'change a master’s environments and how it handles unknown minions',
    details: 'Settings that you omit are unchanged. --env replaces all environments.',
    args,
    options: {
      ...options,
      'clear-envs': { help: 'remove all environments' },
      ...IF_MATCH_OPTION,
      ...ACCEPT_LOSS_OPTION,
    },
    examples: [['master set salt-east --env prod --env stage', 'two environments']],
    calls: ['PUT /masters/:id'],
    run: (session, { args: { id }, options: { env, yes, ...otherOptions } }) =>
      readModifyWrite(
        session,
        'PUT /masters/:id',
        { params: { id }, etag: otherOptions['if-match'] },
        async (before) => {
          const envs = env.length > 0 || otherOptions['clear-envs'] ? [...env] : before.envs;
          const effect = describeListChange([id, 'environments'], before.envs, envs);
          await confirmLoss(session, effect, yes);
          return {
            serve: otherOptions.serve,
            envs,
            on_unknown_minion: otherOptions['on-unknown-minion'] ?? before.on_unknown_minion,
          };
        },
      ),
  }),
  defineApiCommand('master token create', {
    group: 'create and revoke the tokens of a master',
    summary: 'create another token for a master',
    details: 'The token is shown only once. Earlier tokens stay valid until they expire or are deleted.',
    args,
    options: LIFETIME_OPTION,
    examples: [['master token create salt-east --save renewed', 'save the token to a file']],
    calls: 'POST /masters/:id/tokens',
    body: (input) => ({
      token_lifetime_s: parseOptionalSeconds('token-lifetime', input.options['token-lifetime']),
    }),
    createsToken: true,
  }),
  defineApiCommand('master token delete', {
    summary: 'revoke one token of a master',
    args: { ...args, jti: { help: 'token ID, as shown by "master get"' } },
    examples: [
      ['master token delete salt-east 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking'],
    ],
    confirmation: ({ id, jti }) => `revoke token ${jti} of master ${id}`,
    calls: 'DELETE /masters/:id/tokens/:jti',
    idField: 'jti',
  }),
];

/** Tells a person what the new master's configuration needs. */
function formatCredentialLines(
  { token, bridge }: OperationResponse<'POST /masters'>,
  folder: string | undefined,
): string[] {
  const { redis_user: user, redis_password: password, redis_acl_rules: rules, bridge_key: key } = bridge;
  const settings = [`  redis_user      ${user}`, ...(key === undefined ? [] : [`  bridge_key      ${key}`])];
  const expiry = `The token expires ${formatAge(token.expires_at)}.`;
  if (folder !== undefined)
    return [
      `Its token, redis-password and users.acl are in the folder ${folder}.`,
      `${expiry} Salt also needs:`,
      ...settings,
    ];
  return [
    `${expiry} Save these now, because they are shown only once:`,
    `  token           ${token.token}`,
    ...settings,
    `  redis_password  ${password}`,
    `  redis_acl       ACL SETUSER ${user} ${rules.join(' ')}`,
  ];
}
