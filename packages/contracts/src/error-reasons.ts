import { z } from 'zod';

/** The message without its advice about flags or requests, for clients that offer neither. */
const summary = z.string();

/**
 * The reasons that refine an error code, each with the fields of its `details`. Reasons and fields are stable, and
 * later releases may add more. docs/reference/errors.md shows each reason with its comment.
 */
export const ERROR_REASONS = {
  /** A record that the request names does not exist. `kind` is its type, such as `collection`. */
  missing: { kind: z.string() },
  /** A required field is missing. `field` names it. */
  missing_field: {},
  /** The record cannot be deleted yet. `obstacle` says why, such as `pillars`, `members` or `children`. */
  in_use: { kind: z.string(), obstacle: z.string(), summary },
  /** The change needs approval under the listed protections. Propose it instead, or have them trust the caller. */
  held: { protections: z.array(z.string()) },
  /** Concurrent writes kept changing the records involved. Nothing was written, so it is safe to retry. */
  raced: {},
  /** An earlier request with this `Colonnade-Write-ID` worked. The details name what it created, if anything. */
  already_done: { location: z.string().optional(), proposal: z.string().optional() },
  /** The estate has changed since the proposal was made. Propose the change again. */
  outdated: {},
  /** The change would break a reference. `force` writes it anyway. */
  breaks_references: { summary },
  /** The change would give a certificate a name that its CA refuses. `force` writes it anyway. */
  breaks_certificates: { summary },
  /** A minion's lookup of a secret would fail, or get the wrong value. `force` writes it anyway. */
  breaks_lookups: { summary },
  /** The change would leave a merged pillar that violates a schema. */
  breaks_schema: {},
  /** Checking the change against all minions took too long. */
  check_timed_out: { summary },
  /** The caller lacks `permission`. `place` says where it is needed: the `target`, the `estate`, a whole `scope`, or a `secret` that the change delivers. */
  needs_right: { permission: z.string(), place: z.string() },
  /** The operation needs an API token, and the caller used another kind of credential. */
  needs_api_token: {},
  /** The master no longer lists the token. */
  unlisted_token: {},
  /** A service's key can't read pillars, because its creator could not reveal all of the service's scopes. */
  events_only_key: {},
  /** The token can only send the inventories of one master's minions. */
  only_inventories: {},
  /** The operation only applies to secrets, and the pillar is a plain value. */
  not_secret: {},
  /** A new plain value looks like a secret. Send it as a secret, or list its path in `Colonnade-Not-Secret`. */
  likely_secret: { summary },
  /** The minion may not use the requested pillarenv, whatever the caller's role. */
  foreign_pillarenv: {},
  /** The service is not allowed to publish events of this type. */
  event_type_refused: {},
  /** An event's ID already belongs to a different event. `fields` names each such ID, as in `3.id` for the fourth event of a batch. The rest of the batch is stored. */
  event_id_reused: { fields: z.array(z.string()) },
  /** The event stream has no room for this service's events. */
  event_stream_full: {},
  /** The NATS server that delivers events to other services is not responding. */
  exchange_down: {},
  /** A message between services is larger than NATS's `max_payload`. Raise that setting. */
  over_max_payload: {},
  /** Another program holds a lock on the SQLite store's file. */
  store_locked: {},
  /** The SQLite store's disk is full or failing, or its file may not be written. */
  store_unwritable: {},
  /** A reference names a grain that the minion's inventory lacks. */
  missing_grain: {},
  /** A rule matches a minion only because its inventory says nothing about a grain. */
  unknown_grain: {},
  /** A minion's explicit collections and the rules that match it exceed the limit on memberships. */
  too_many_collections: {},
  /** A server lacks the user or the keys that a service needs, as it does until an installation is provisioned. */
  not_set_up: {},
  /** The store, the keyring, the streams or an inbox is lost, outdated or from another installation. `colonnade health` says which. */
  installation_mismatch: {},
} as const;

export type ErrorReason = keyof typeof ERROR_REASONS;

export type ErrorDetails<R extends ErrorReason> = {
  -readonly [F in keyof (typeof ERROR_REASONS)[R]]: z.output<(typeof ERROR_REASONS)[R][F]>;
};

/** A reason together with the details that belong to it. */
export type ReasonWithDetails = {
  [R in ErrorReason]: keyof ErrorDetails<R> extends never
    ? { reason: R; details?: undefined }
    : { reason: R; details: ErrorDetails<R> };
}[ErrorReason];

/**
 * Combines the details of all reasons in one object. A union would break generated clients whenever a reason is added.
 */
export const zErrorDetails = z
  .strictObject(Object.assign({}, ...Object.values(ERROR_REASONS)) as Record<string, z.ZodType>)
  .partial();

/** Reads the reason of an error from another process. Unknown reasons and malformed details count as no reason. */
export function parseErrorReason(wireError: {
  reason?: unknown;
  details?: unknown;
}): ReasonWithDetails | undefined {
  const { reason } = wireError;
  if (typeof reason !== 'string' || !Object.hasOwn(ERROR_REASONS, reason)) return undefined;
  const fields = ERROR_REASONS[reason as ErrorReason];
  if (Object.keys(fields).length === 0) return { reason } as ReasonWithDetails;
  const { data } = z.object(fields).safeParse(wireError.details);
  return data && ({ reason, details: data } as unknown as ReasonWithDetails);
}
