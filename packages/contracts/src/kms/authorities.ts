import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { defineGrantedEndpoint, zGrant } from './grant.ts';

/** The endpoints for crypto-kms's certificate authorities. They never expose a private key. */

export const zAuthorityName = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,31}$/u, 'must be 1–32 characters from a-z, 0-9 and -, and begin with a letter');

/** The names that a CA may sign. `*` matches any string. */
export const CA_ALLOWED_NAME_FIELDS = {
  /** These minions may use their own ID as a certificate name. */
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

/** A root rotation goes through these states in order, and then returns to `steady`. */
export const CA_ROTATION_STATES = ['steady', 'trusting-new', 'signing-with-new'] as const;

const zCertificateAuthority = z.strictObject({
  name: z.string(),
  ...CA_ALLOWED_NAME_FIELDS,
  state: z.enum(CA_ROTATION_STATES),
  /** Increases with each step of a rotation. */
  step: int({ min: 1 }),
  /** The trusted roots as PEM. The signing root comes first, so the bundle changes with every step. */
  bundle: z.string(),
  /** When the signing root expires, as Unix time in milliseconds. */
  expires_at_ms: int({ min: 0 }),
});
export type CertificateAuthority = z.output<typeof zCertificateAuthority>;

/** Lists the CAs, sorted by name. */
export const kmsListAuthorities = defineEndpoint({
  subject: buildSubject('kms', 'authorities-list.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({}),
  response: z.strictObject({ authorities: z.array(zCertificateAuthority) }),
});

/** Creates a CA. Requires an admin's grant for exactly these names. */
export const kmsCreateAuthority = defineGrantedEndpoint({
  subject: buildSubject('kms', 'authorities-create.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'authority.create',
  request: z.strictObject({ grant: zGrant, name: zAuthorityName, ...CA_ALLOWED_NAME_FIELDS }),
  response: zCertificateAuthority,
});

/**
 * Performs the rotation step that follows `step`. Requires an admin's grant. Repeating the request fails with
 * `conflict`.
 */
export const kmsRotateAuthority = defineGrantedEndpoint({
  subject: buildSubject('kms', 'authorities-rotate.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'authority.rotate',
  request: z.strictObject({ grant: zGrant, name: zAuthorityName, step: int({ min: 1 }) }),
  response: zCertificateAuthority,
});
