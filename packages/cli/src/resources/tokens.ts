import type { ListResponseItem } from '@colonnade/api-client';
import { ROLES, SCOPED_ROLES, type ScopedRole, type TeamRole } from '@colonnade/contracts';
import { defineApiCommand } from '../api-command.ts';
import { describeCaller, formatRoles } from '../descriptions/access.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseOptionalSeconds } from '../terminal/option-values.ts';
import { askYesOrNo, canAsk } from '../terminal/prompt.ts';
import { formatValue, getAllFields, printWarnings, showResult } from '../terminal/results.ts';

export const TOKEN_COMMANDS = [
  defineApiCommand('limits', {
    summary: 'show the API’s limits and allowed request rates',
    examples: [['limits', 'all of them']],
    calls: 'GET /limits',
    fields: ({ limits, rates }) => [...getAllFields(rates), ...getAllFields(limits)],
  }),
  defineApiCommand('revocation create', {
    group: 'end a user’s access, or revoke an OpenID Connect token',
    summary: 'revoke all of a user’s sign-ins and tokens, or one OpenID Connect token',
    details:
      'This deletes the API tokens named NAME or token/NAME, closes the user’s open proposals and drops their approvals. Whatever they set up for programs keeps working, such as service keys and tokens under other names. The command lists all of that and, on a terminal, offers to delete each token.',
    options: {
      user: { value: 'NAME', help: 'revoke this user’s sign-ins and every token issued to them so far' },
      jti: { value: 'ID', help: 'revoke the token with this ID (not the token itself)' },
    },
    examples: [
      ['revocation create --user ann', 'all of one user’s current tokens'],
      ['revocation create --jti 5f1c9b7e02d4a683', 'one token'],
    ],
    calls: 'POST /revocations',
    body({ options: { user, jti } }) {
      if ((user === undefined) === (jti === undefined)) throw usageError('specify --user or --jti');
      return { sub: user, jti };
    },
    async print(session, response) {
      const {
        api_tokens = [],
        api_tokens_deleted = [],
        left_behind = [],
        sign_ins_ended: _,
        ...revocation
      } = response;
      await showResult(session, response, printWarnings(session, revocation));
      if (session.json) return;
      for (const { id, sub } of api_tokens_deleted)
        session.out.note(`Deleted the API token ${id} of ${sub}.`);
      for (const sentence of left_behind) session.out.note(sentence);
      await offerDeletion(session, api_tokens);
    },
  }),
  defineApiCommand('revocation delete', {
    summary: 'delete a revocation',
    args: { id: { help: 'revocation ID' } },
    examples: [['revocation delete 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    confirmation: ({ id }) => `delete revocation ${id}`,
    calls: 'DELETE /revocations/:id',
  }),
  defineApiCommand('revocation list', {
    summary: 'list revocations of OpenID Connect tokens',
    examples: [['revocation list', 'all of them']],
    calls: 'GET /revocations',
    columns: { ID: 'id', USER: 'sub', JTI: 'jti', REVOKED: 'revoked_at', ENDS: 'ends_at' },
    terminalColumns: { ID: 'id', USER: 'sub', 'TOKEN ID': 'jti', REVOKED: 'revoked_at', EXPIRES: 'ends_at' },
  }),
  defineApiCommand('token create', {
    group: 'create and revoke API tokens for people and programs',
    summary: 'create an API token for a person or a program',
    details: 'The token is shown only once; only its hash is kept.',
    args: {
      user: { help: 'the user name that audit records will show; token/NAME if sign-in is configured' },
    },
    options: {
      role: {
        value: 'ROLE',
        repeat: true,
        orArgument: true,
        choices: ROLES,
        help: `${ROLES.join(', ')}; repeatable`,
      },
      scope: {
        value: 'SCOPE',
        repeat: true,
        help: 'a role for part of the estate: ROLE:tgt_types=…;collections=…;name_prefixes=…, with comma-separated lists; repeatable',
      },
      team: {
        value: 'TEAM',
        repeat: true,
        help: 'limit each --role to what this team owns; repeatable',
      },
      'inventories-of': {
        value: 'MASTER',
        help: 'instead of a role: the token can only send the inventories of this master’s minions',
      },
      'expires-in': {
        value: 'SPAN',
        help: 'how long the token is valid: seconds, or 90m, 8h, 7d (default: max_token_days, or until it is deleted)',
      },
    },
    examples: [
      ['token create ann --role editor --role secret-reader --expires-in 1d', 'two roles, for a day'],
      [
        'token create bot --scope "editor:collections=shop,web;name_prefixes=app_"',
        'a role for part of the estate',
      ],
      ['token create web-ci --role editor --team web', 'an editor of what the team web owns'],
      ['token create backup --role viewer --save backup-token', 'save the token to a file'],
      [
        'token create east-inventories --inventories-of salt-east',
        'for a Salt master’s inventory_token_file',
      ],
    ],
    calls: 'POST /tokens',
    body: ({
      args: { user },
      options: { role, scope, team, 'inventories-of': master, 'expires-in': expires },
    }) => ({
      sub: user,
      ...(team.length === 0 ? { roles: [...role] } : { team_roles: listTeamRoles(role, team) }),
      scoped_roles: scope.length === 0 ? undefined : scope.map(parseScopedRole),
      inventories_of: master,
      expires_in_s: parseOptionalSeconds('expires-in', expires),
    }),
    createsToken: true,
  }),
  defineApiCommand('token delete', {
    summary: 'delete an API token, effective from the next request',
    details: 'This also closes the open proposals that were made with the token, and drops its approvals.',
    args: { id: { help: 'the token’s ID (not the token itself)' } },
    examples: [['token delete 5f1c9b7e02d4a683 --yes', 'without asking']],
    confirmation: ({ id }) => `delete token ${id}`,
    calls: 'DELETE /tokens/:id',
  }),
  defineApiCommand('token list', {
    summary: 'list API tokens and sign-ins, without their secrets',
    examples: [['token list', 'all of them']],
    calls: 'GET /tokens',
    columns: {
      ID: 'id',
      USER: 'sub',
      ROLES: 'roles',
      'FOR A PART': ({ scoped_roles, team_roles = [], inventories_of: master }) =>
        master === undefined ? formatValue([...scoped_roles, ...team_roles]) : `inventories of ${master}`,
      'LAST USED': 'last_used_at',
      EXPIRES: 'expires_at',
    },
    terminalColumns: {
      ID: 'id',
      USER: 'sub',
      ROLES: formatRoles,
      'LAST USED': ({ last_used_at }) => last_used_at ?? 'never',
      EXPIRES: ({ expires_at }) => expires_at ?? 'never',
    },
  }),
  defineApiCommand('whoami', {
    summary: 'show whose token this is, its roles, and what it may do',
    examples: [['whoami', 'for the current profile']],
    calls: 'GET /whoami',
    describe: describeCaller,
  }),
];

/** Lists the API tokens that a revoked user created for others. They may run production, so each is deleted only if the user agrees. */
async function offerDeletion(
  session: Session,
  tokens: readonly ListResponseItem<'GET /tokens'>[],
): Promise<void> {
  for (const { id, sub, last_used_at: lastUsedAt } of tokens) {
    const message = `The API token ${id} of ${sub} still works (${lastUsedAt === null ? 'never used' : `last used ${lastUsedAt}`})`;
    if (!canAsk()) session.out.note(`${message}. To delete it, run: colonnade token delete ${id}`);
    else if (await askYesOrNo(`${message}. Delete it`))
      await session.api().call('DELETE /tokens/:id', { params: { id } });
  }
}

/** @throws ColonnadeError `misconfigured` */
function listTeamRoles(roles: readonly string[], teams: readonly string[]): TeamRole[] {
  const teamRoles = SCOPED_ROLES.filter((role) => roles.includes(role));
  if (teamRoles.length === 0 || teamRoles.length < new Set(roles).size)
    throw usageError(`--team needs --role, and each role must be one of ${SCOPED_ROLES.join(', ')}`);
  return teams.flatMap((team) => teamRoles.map((role) => ({ role, team })));
}

const SCOPE_FIELDS = ['tgt_types', 'collections', 'name_prefixes'];

/**
 * Checks only the syntax; the API validates the roles and target types.
 * @throws ColonnadeError `misconfigured`
 */
function parseScopedRole(text: string): ScopedRole {
  const [, role = '', rest = ''] = /^([a-z-]+):(.+)$/u.exec(text) ?? [];
  const parts = rest.split(';').map((part) => /^([a-z_]+)=(.+)$/u.exec(part) ?? []);
  if (role === '' || parts.some(([, name]) => name === undefined || !SCOPE_FIELDS.includes(name))) {
    throw usageError(
      `--scope: "${text}" is not ROLE:NAME=A,B;… where NAME is one of ${SCOPE_FIELDS.join(', ')}`,
    );
  }
  const lists = parts.map(([, name = '', list = '']) => [name, list.split(',')]);
  return { role, ...Object.fromEntries(lists) } as ScopedRole;
}
