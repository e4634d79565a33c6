import { z } from 'zod';

/** A host's long-lived key: its enrollment ID, followed by its own secret or a token from a trusted platform. */
export const HOST_KEY_PATTERN = /^colk_([A-Za-z0-9-]{16,64})_([A-Za-z0-9._-]{32,8192})$/u;

export function formatHostKey(sid: string, proof: string): string {
  return `colk_${sid}_${proof}`;
}

export const zHostSecret = z
  .string()
  .regex(
    /^[A-Za-z0-9_-]{32,128}$/u,
    'must be 32–128 random characters from A–Z a–z 0–9 _ -, such as the output of "openssl rand -hex 32"',
  );

/** Specifies which tokens from a platform such as Kubernetes can identify a host. */
export const zPlatformTrust = z.strictObject({
  issuer: z.string().min(1).max(512),
  subject: z.string().min(1).max(512),
  audience: z.string().min(1).max(512),
  /** The issuer's public keys as JSON text. Without them, crypto-kms reads them by OpenID discovery. */
  jwks: z.string().max(32_768).optional(),
});
export type PlatformTrust = z.infer<typeof zPlatformTrust>;
