// The `sign_in` block of colonnade.yaml, which is also the content of SIGN_IN_FILE.
import { z } from 'zod';
import { zRole, zRoleScope } from '../http/tokens.ts';
import { LIMITS } from '../limits.ts';
import { zTeamsSettings } from './team-settings.ts';
import { describeUndeclaredTeam, type Teams, zTeamName } from './teams.ts';

/** Coerces its input, because colonnade.yaml yields every scalar as a string, while SIGN_IN_FILE has JSON types. */
function wholeNumber(min: number, max: number) {
  const range = `must be a whole number from ${min} to ${max}`;
  return z.coerce.number(range).int(range).min(min, range).max(max, range);
}
const zFlag = z.union([z.boolean(), z.stringbool()], 'must be true or false');

/** Accepts https URLs and loopback http URLs, without credentials. */
export function isHttpsOrLoopbackUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, username, password } = new URL(text);
  if (username !== '' || password !== '') return false;
  const isLoopback = ['localhost', '127.0.0.1', '[::1]'].includes(hostname);
  return protocol === 'https:' || (protocol === 'http:' && isLoopback);
}

const UNSAFE_URL_MESSAGE = 'must be an https URL, or an http URL of localhost';
const zText = z.string().min(1, 'is empty');
/**
 * The minimum lifetime outlasts an ID token, so crypto-kms remembers a used token for as long as it could be replayed.
 */
const zLifetimeSeconds = wholeNumber(900, 86_400);

const zRoleAssignment = z.strictObject({ role: zRole, ...zRoleScope.shape, team: zTeamName.optional() });
/** A role for the whole estate, in a scope or in a team. */
export type RoleAssignment = z.infer<typeof zRoleAssignment>;

export function isForWholeEstate(assignment: RoleAssignment): boolean {
  return !hasScope(assignment) && assignment.team === undefined;
}

function hasScope({ tgt_types, collections, name_prefixes }: RoleAssignment): boolean {
  return tgt_types !== undefined || collections !== undefined || name_prefixes !== undefined;
}

function checkAssignment(assignment: RoleAssignment, context: z.RefinementCtx): void {
  const { role, team } = assignment;
  if (!isForWholeEstate(assignment) && ['admin', 'auditor'].includes(role))
    context.addIssue(
      `admin and auditor roles cannot have a ${team === undefined ? 'scope' : 'team'}: they always apply to the whole estate`,
    );
  if (team !== undefined && hasScope(assignment))
    context.addIssue('a role has either a team or a scope: remove one, or write two lines to grant both');
}

/** Each line gives a role to the members of a group. */
export const zGroupRoles = z
  .array(zRoleAssignment.extend({ group: zText.max(LIMITS.oidcGroupChars) }).superRefine(checkAssignment))
  .min(1)
  .max(LIMITS.oidcGroupRoles);
export type GroupRole = z.infer<typeof zGroupRoles>[number];

const zPeople = z.strictObject({
  issuer: z.string().refine(isHttpsOrLoopbackUrl, UNSAFE_URL_MESSAGE),
  client_id: zText,
  scopes: z
    .array(zText)
    .refine((scopes) => scopes.includes('openid'), 'must include openid')
    .refine((scopes) => !scopes.includes('offline_access'), 'remove offline_access: no refresh token is used')
    .default(['openid']),
  name_claim: zText.default('sub'),
  groups_claim: zText.default('groups'),
  device: zFlag.default(false),
  life_s: zLifetimeSeconds.default(8 * 3600),
  roles: zGroupRoles,
});
export type PeopleSignInSettings = z.infer<typeof zPeople>;

export const zCiRuleName = z
  .string()
  .regex(
    /^[A-Za-z0-9][\w.-]{0,63}$/u,
    'must be 1–64 characters from A–Z a–z 0–9 . _ - and begin with a letter or digit',
  );

const zCiRule = z
  .strictObject({
    name: zCiRuleName,
    issuer: zText,
    jwks: z.object({ keys: z.array(z.looseObject({ kty: zText })).min(1) }).optional(),
    claims: z
      .record(zText, z.string('must be a quoted string').min(1, 'is empty'))
      .refine(
        (claims) => Object.keys(claims).some((name) => name === 'sub' || name.endsWith('_id')),
        'must include sub or a claim that ends in _id, or other projects on the platform could sign in',
      ),
    life_s: zLifetimeSeconds.default(900),
    roles: z
      .array(
        zRoleAssignment
          .superRefine(checkAssignment)
          .refine(({ role }) => role !== 'admin', 'a job cannot be an admin'),
      )
      .max(LIMITS.scopedRoles),
  })
  .refine(({ issuer, jwks }) => jwks !== undefined || isHttpsOrLoopbackUrl(issuer), {
    error: `${UNSAFE_URL_MESSAGE}, unless jwks has its keys`,
    path: ['issuer'],
  });
export type CiRule = z.infer<typeof zCiRule>;

/** The name of the rule that `root_public_key` adds. */
export const ROOT_KEY_RULE_NAME = 'root-key';
/** The name of the rule that `colonnade deploy` adds in place of a retired bootstrap token. */
export const DOCTOR_RULE_NAME = 'doctor';

const zSignInFields = z.strictObject({
  max_token_days: wholeNumber(1, 3660).optional(),
  retire_bootstrap_token: zFlag.optional(),
  teams: zTeamsSettings.optional(),
  people: zPeople.optional(),
  ci: z
    .array(zCiRule)
    .refine((rules) => new Set(rules.map(({ name }) => name)).size === rules.length, 'a name is listed twice')
    .refine(
      (rules) => rules.every(({ name }) => name !== ROOT_KEY_RULE_NAME),
      `the name ${ROOT_KEY_RULE_NAME} is reserved`,
    )
    .default([]),
});

/** Reports each role line that names an undeclared team. */
export function listUndeclaredTeams(teams: Teams | undefined, lines: readonly RoleAssignment[]) {
  return lines.flatMap(({ team }, index) => {
    const message = team === undefined ? undefined : describeUndeclaredTeam(teams, team);
    return message === undefined ? [] : [{ path: [index, 'team'], message }];
  });
}

function checkTeamsAreDeclared(
  { teams, people, ci }: z.infer<typeof zSignInFields>,
  context: z.RefinementCtx,
): void {
  const check = (lines: readonly RoleAssignment[], ...place: (string | number)[]) => {
    for (const { path, message } of listUndeclaredTeams(teams, lines))
      context.addIssue({ code: 'custom', path: [...place, 'roles', ...path], message });
  };
  check(people?.roles ?? [], 'people');
  for (const [index, { roles }] of ci.entries()) check(roles, 'ci', index);
}

/** `sign_in` of colonnade.yaml. */
export const zSignInBlock = zSignInFields.superRefine(checkTeamsAreDeclared);

const zPublicUrl = z
  .string(UNSAFE_URL_MESSAGE)
  .refine(isHttpsOrLoopbackUrl, UNSAFE_URL_MESSAGE)
  .transform((url) => url.replace(/\/+$/u, ''));

/** SIGN_IN_FILE. `url` is where clients reach the API, and `console_url` is a second address for browsers. */
export const zSignInSettings = zSignInFields
  .extend({
    url: zPublicUrl,
    console_url: zPublicUrl.optional(),
    root_public_key: z
      .string()
      .regex(/^[\w-]{43}$/u, 'must be the output of "provision.cjs root-public-key"')
      .optional(),
  })
  .superRefine(checkTeamsAreDeclared)
  .refine(
    (settings) => !settings.retire_bootstrap_token || (settings.people && settings.root_public_key),
    'retire_bootstrap_token needs "people" and "root_public_key", or nobody could get in',
  );
export type SignInSettings = z.infer<typeof zSignInSettings>;
