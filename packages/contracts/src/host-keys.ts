import { z } from 'zod';

/** The lasting key of a host: the id of its enrolment, then its own secret or the token of a trusted platform. */
export const HOST_KEY = /^colk_([A-Za-z0-9-]{16,64})_([A-Za-z0-9._-]{32,8192})$/u;

/** The key of the enrolment `sid` with this secret or token. */
export function hostKey(sid: string, proof: string): string {
  return `colk_${sid}_${proof}`;
}

export const zHostSecret = z
  .string()
  .regex(
    /^[A-Za-z0-9_-]{32,128}$/u,
    'must be 32–128 random characters of A–Z a–z 0–9 _ -, as from "openssl rand -hex 32"',
  );

/** Which tokens of a platform, such as Kubernetes, stand for a host. */
export const zPlatformTrust = z.strictObject({
  issuer: z.string().min(1).max(512),
  subject: z.string().min(1).max(512),
  audience: z.string().min(1).max(512),
  /** The issuer's public keys as JSON text. Without them, crypto-kms reads them by OpenID discovery. */
  jwks: z.string().max(32_768).optional(),
});
export type PlatformTrust = z.infer<typeof zPlatformTrust>;
