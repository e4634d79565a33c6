import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zTeams } from '../identity/teams.ts';
import { defineOperation } from './operation.ts';
import { TOKEN_IDENTITY_FIELDS, zRole, zScopedRole, zTeamRole } from './tokens.ts';

/** `GET /changes`. With `once`, the stream sends the changes since Last-Event-ID and then closes. */
export const zChangeStreamQuery = z.strictObject({ once: z.enum(['true', 'false']).optional() });

/** `GET /limits`. Lists every limit, so that nobody has to discover one by hitting it. */
export const zLimits = z.strictObject({
  /** Each name ends with its unit. A name without a unit is a count. */
  limits: z.record(z.string(), int()),
  rates: z.strictObject({
    requests_per_minute: int(),
    requests_burst: int(),
    /** Denied requests per user or address. */
    denials_per_minute: int(),
    /** Events per service. */
    events_per_minute: int(),
    /** Open change streams in this process. */
    change_streams: int(),
  }),
});

export const zWhoami = z.strictObject({
  sub: z.string(),
  /** Null for a bearer token from the OpenID Connect issuer. */
  token_id: z.string().nullable(),
  /** The roles that apply to the whole estate. */
  roles: z.array(zRole),
  scoped_roles: z.array(zScopedRole),
  /** Present if the caller has a role in a team. */
  team_roles: z.array(zTeamRole).optional(),
  /** The declarations of those teams, by name. */
  teams: zTeams.optional(),
  /** The caller's groups that a protection takes approvals from. Omitted if there are none. */
  approver_groups: z.array(z.string()).optional(),
  /** The combined permissions of all roles. Those from a scoped role apply only within its scope. */
  permissions: z.array(z.string()),
  ...TOKEN_IDENTITY_FIELDS,
});

export const SELF_OPERATIONS = [
  defineOperation('GET /changes', {
    summary: 'Streams changes as server-sent events',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { verb: 'watch' },
    query: zChangeStreamQuery,
    answers: ['text/event-stream'],
    events: {
      ready: z.strictObject({}).describe('The stream has started.'),
      changed: z
        .strictObject({ clock: int(), changed: z.array(z.string()) })
        .describe('These parts of the estate have changed.'),
      clock: z
        .strictObject({ clock: int() })
        .describe('Something else has changed, such as a proposal. Sent only with `Prefer: clock`.'),
      reset: z.strictObject({ clock: int() }).describe('Anything may have changed, so reload everything.'),
      end: z.strictObject({ code: z.string() }).describe('The stream is closing with this error code.'),
    },
    fields: { once: 'Send the changes so far, and close the stream.' },
    example: { query: { once: 'true' } },
  }),
  defineOperation('GET /whoami', {
    summary: "Shows the token's user, roles and permissions",
    permission: 'self:read',
    scope: 'none',
    team: 'public',
    audited: { resource: null },
    answer: zWhoami,
  }),
  defineOperation('GET /limits', {
    summary: 'Shows all limits and rates',
    permission: 'self:read',
    scope: 'none',
    team: 'public',
    audited: { resource: null },
    answer: zLimits,
  }),
] as const;
