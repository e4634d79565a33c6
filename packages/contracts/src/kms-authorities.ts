import { z } from 'zod';
import { int } from './codec.ts';
import { defineEndpoint, subjectOf } from './endpoints.ts';
import { defineGranted, zGrant } from './grant.ts';

/** The certificate authorities of crypto-kms as others ask for them: never a key. */

export const zAuthorityName = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,31}$/u, 'must be 1 to 32 of a-z, 0-9 and -, and begin with a letter');

/** What a CA signs. A `*` stands for any text. */
export const AUTHORITY_RULES = {
  /** These minions may have their own ids as names. */
  hosts: z
    .array(
      z.string().regex(/^[\w.*-]{1,128}\/[\w.*:-]{1,253}$/u, 'must be MASTER/ID, such as east/*.example'),
    )
    .max(64),
  /** Any certificate may have these names. */
  names: z
    .array(z.string().regex(/^[\w.*:-]{1,253}$/u, 'must be a host name or an address, such as *.svc.example'))
    .max(64),
};

/** A change of the root goes through these, and ends in `steady` again. */
export const AUTHORITY_STATES = ['steady', 'trusting-new', 'signing-with-new'] as const;

const zAuthority = z.strictObject({
  name: z.string(),
  ...AUTHORITY_RULES,
  state: z.enum(AUTHORITY_STATES),
  /** It counts up with each step of a change. */
  step: int({ min: 1 }),
  /** The trusted roots as PEM. The root that signs comes first, so each step has another bundle. */
  bundle: z.string(),
  /** When the root that signs ends, milliseconds since 1970. */
  expires_at_ms: int({ min: 0 }),
});
export type Authority = z.output<typeof zAuthority>;

/** In the order of their names. */
export const kmsListAuthorities = defineEndpoint({
  subject: subjectOf('kms', 'authorities-list.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({}),
  response: z.strictObject({ authorities: z.array(zAuthority) }),
});

/** Creates a CA, with an admin's grant for exactly these names. */
export const kmsCreateAuthority = defineGranted({
  subject: subjectOf('kms', 'authorities-create.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'authority.create',
  request: z.strictObject({ grant: zGrant, name: zAuthorityName, ...AUTHORITY_RULES }),
  response: zAuthority,
});

/** Takes the step after `step`, with an admin's grant. A second request for the same step gets `conflict`. */
export const kmsRotateAuthority = defineGranted({
  subject: subjectOf('kms', 'authorities-rotate.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'authority.rotate',
  request: z.strictObject({ grant: zGrant, name: zAuthorityName, step: int({ min: 1 }) }),
  response: zAuthority,
});
