import { ROLES, type ScopedRole } from '@colonnade/contracts';
import { apiCommand } from '../api-command.ts';
import { usageError } from '../errors.ts';
import { allFields } from '../terminal/answers.ts';
import { secondsIfGiven } from '../terminal/option-values.ts';

/** The commands for API tokens, their roles and their rates. */
export const TOKENS = [
  apiCommand('limits', {
    summary: 'show every limit of the API and the rates it allows',
    examples: [['limits', 'all of them']],
    calls: 'GET /limits',
    fields: ({ limits, rates }) => [...allFields(rates), ...allFields(limits)],
  }),
  apiCommand('revocation create', {
    group: 'end the sign-ins and OpenID Connect tokens of a user',
    summary: 'revoke tokens of the OpenID Connect issuer: all of a user up to now, or one',
    options: {
      user: { value: 'NAME', help: 'every token of this user up to now, and their sign-ins' },
      jti: { value: 'ID', help: 'the token of this id; not the token itself' },
    },
    examples: [
      ['revocation create --user ann', 'all present tokens of one user'],
      ['revocation create --jti 5f1c9b7e02d4a683', 'one token'],
    ],
    calls: 'POST /revocations',
    body({ options: { user, jti } }) {
      if ((user === undefined) === (jti === undefined)) throw usageError('give --user or --jti');
      return { sub: user, jti };
    },
  }),
  apiCommand('revocation delete', {
    summary: 'delete a revocation',
    args: { id: { help: 'id of the revocation' } },
    examples: [['revocation delete 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    asks: ({ id }) => `delete revocation ${id}`,
    calls: 'DELETE /revocations/:id',
  }),
  apiCommand('revocation list', {
    summary: 'list revocations of OpenID Connect tokens',
    examples: [['revocation list', 'all of them']],
    calls: 'GET /revocations',
    columns: { ID: 'id', USER: 'sub', JTI: 'jti', REVOKED: 'revoked_at', ENDS: 'ends_at' },
  }),
  apiCommand('token create', {
    group: 'create and revoke API tokens for people and programs',
    summary: 'create an API token for a person or a program',
    details: 'The token is shown only once; only its hash is kept.',
    args: { user: { help: 'its user, as audit records will name it; token/NAME where people sign in' } },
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
        help: 'a role for a part of the estate: ROLE:tgt_types=…;collections=…;name_prefixes=…, lists with commas; repeatable',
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
        'a role for a part of the estate',
      ],
      ['token create backup --role viewer --save backup-token', 'into a file'],
    ],
    calls: 'POST /tokens',
    body: ({ args: { user }, options: { role, scope, 'expires-in': expires } }) => ({
      sub: user,
      roles: [...role],
      scoped_roles: scope.length === 0 ? undefined : scope.map(readScope),
      expires_in_s: secondsIfGiven('expires-in', expires),
    }),
    makesToken: true,
  }),
  apiCommand('token delete', {
    summary: 'delete an API token; it is refused from the next request on',
    args: { id: { help: 'id of the token, not the token' } },
    examples: [['token delete 5f1c9b7e02d4a683 --yes', 'without asking']],
    asks: ({ id }) => `delete token ${id}`,
    calls: 'DELETE /tokens/:id',
  }),
  apiCommand('token list', {
    summary: 'list API tokens and sign-ins, without their secrets',
    examples: [['token list', 'all of them']],
    calls: 'GET /tokens',
    columns: {
      ID: 'id',
      USER: 'sub',
      ROLES: 'roles',
      'FOR A PART': 'scoped_roles',
      'LAST USED': 'last_used_at',
      EXPIRES: 'expires_at',
    },
  }),
  apiCommand('whoami', {
    summary: 'show whose token this is, its roles, and what it may do',
    examples: [['whoami', 'of the current profile']],
    calls: 'GET /whoami',
  }),
];

const SCOPES = ['tgt_types', 'collections', 'name_prefixes'];

/** Only its form is checked here: the API knows the roles and the types. @throws ColonnadeError `misconfigured` */
function readScope(text: string): ScopedRole {
  const [, role = '', rest = ''] = /^([a-z-]+):(.+)$/u.exec(text) ?? [];
  const parts = rest.split(';').map((part) => /^([a-z_]+)=(.+)$/u.exec(part) ?? []);
  if (role === '' || parts.some(([, name]) => name === undefined || !SCOPES.includes(name))) {
    throw usageError(`--scope: "${text}" is not ROLE:NAME=A,B;… with names of ${SCOPES.join(', ')}`);
  }
  const lists = parts.map(([, name = '', list = '']) => [name, list.split(',')]);
  return { role, ...Object.fromEntries(lists) } as ScopedRole;
}
