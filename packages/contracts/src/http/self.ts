import { z } from 'zod';
import { int } from '../codec.ts';
import { operation } from './operation.ts';
import { BEHIND_TOKEN, zRole, zScopedRole } from './tokens.ts';

/** `GET /changes`. `once`: what changed since Last-Event-ID, and the end; without it the stream goes on. */
export const zChangesQuery = z.strictObject({ once: z.enum(['true', 'false']).optional() });

/** `GET /limits`: every limit there is, so that nobody has to find one by running into it. */
export const zLimits = z.strictObject({
  /** Names end in their unit; those without one are counts. */
  limits: z.record(z.string(), int()),
  rates: z.strictObject({
    requests_per_minute: int(),
    requests_burst: int(),
    /** Requests that are denied, of one user or one address. */
    denials_per_minute: int(),
    /** Events of one service. */
    events_per_minute: int(),
    /** Open streams of changes, in this process. */
    change_streams: int(),
  }),
});

/** `GET /whoami` */
export const zWhoami = z.strictObject({
  sub: z.string(),
  /** Null for a bearer token of the issuer's. */
  token_id: z.string().nullable(),
  /** For the whole estate. */
  roles: z.array(zRole),
  scoped_roles: z.array(zScopedRole),
  /** The permissions of all roles together. Those of a scoped role hold only in its scopes. */
  permissions: z.array(z.string()),
  ...BEHIND_TOKEN,
});

export const SELF_OPERATIONS = [
  operation('GET /changes', {
    summary: 'Streams what changes, as server-sent events',
    permission: 'estate:read',
    scope: 'target',
    audited: { verb: 'watch' },
    query: zChangesQuery,
    answers: ['text/event-stream'],
    events: {
      ready: z.strictObject({}).describe('The stream has begun.'),
      changed: z
        .strictObject({ clock: int(), changed: z.array(z.string()) })
        .describe('These parts of the estate have changed.'),
      reset: z.strictObject({ clock: int() }).describe('Anything may have changed. Read it all again.'),
      end: z.strictObject({ code: z.string() }).describe('The stream ends, with this error code.'),
    },
    fields: { once: 'Send the changes so far, and close the stream.' },
    example: { query: { once: 'true' } },
  }),
  operation('GET /whoami', {
    summary: 'Shows the user of the token, its roles and permissions',
    permission: 'self:read',
    scope: 'none',
    audited: { resource: null },
    answer: zWhoami,
  }),
  operation('GET /limits', {
    summary: 'Shows all limits and rates',
    permission: 'self:read',
    scope: 'none',
    audited: { resource: null },
    answer: zLimits,
  }),
] as const;
