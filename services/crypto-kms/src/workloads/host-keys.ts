import { hash, timingSafeEqual } from 'node:crypto';
import {
  ColonnadeError,
  ENROLLMENT_TOKEN_PATTERN,
  formatHostKey,
  HOST_KEY_PATTERN,
  type PlatformTrust,
  type Workload,
  zPlatformTrust,
  zWorkload,
} from '@colonnade/contracts';
import { createPlatformTokenVerifier } from '@colonnade/identity';
import type { KmsStateStore } from '@colonnade/keyring';
import { z } from 'zod';
import type { RevocationStore } from '../spent-tokens.ts';
import type { PendingEnrollmentStore } from './tokens.ts';

const GROUP = 'host-keys';
const format = 'colonnade-host-key/1';
const zHostKey = z.strictObject({
  format: z.literal(format),
  workload: zWorkload,
  proof: z.union([z.strictObject({ secret_sha256: z.string().regex(/^[0-9a-f]{64}$/u) }), zPlatformTrust]),
});

type Host = { workload: Workload; sid: string };

/** The long-lived keys of hosts, one per enrolment. Only a hash of each secret is stored. */
export type HostKeyRegistry = {
  /**
   * Exchanges a one-time token for a key. Retrying with the same secret is allowed.
   * @throws ColonnadeError `unauthorized`
   */
  enroll(token: string, secret: string): Promise<Host>;
  /**
   * Lets a host present a platform's tokens instead of a secret.
   * @returns the prefix for its keys
   * @throws ColonnadeError `conflict`
   */
  trust(host: Host, trust: PlatformTrust): Promise<string>;
  /** @throws ColonnadeError `unauthorized`, `unavailable` */
  verify(key: string): Promise<Host>;
  has(sid: string): Promise<boolean>;
};

const getFilePath = (sid: string) => `${GROUP}/${sid}.json`;

/** @throws ColonnadeError `misconfigured` when the state cannot be used */
export function openHostKeyRegistry(
  state: KmsStateStore,
  enrollments: PendingEnrollmentStore,
): HostKeyRegistry {
  state.open(GROUP);
  const verifyPlatformToken = createPlatformTokenVerifier();
  const verify = async (key: string): Promise<Host> => {
    const [, sid = '', credential = ''] = HOST_KEY_PATTERN.exec(key) ?? [];
    await state.refresh();
    const entry = await state.read(getFilePath(sid), zHostKey);
    if (entry === undefined) throw unknownKeyError();
    const { proof, workload } = entry;
    if ('issuer' in proof) await verifyPlatformToken(proof, credential);
    else if (!timingSafeEqual(Buffer.from(proof.secret_sha256, 'hex'), hash('sha256', credential, 'buffer')))
      throw unknownKeyError();
    return { workload, sid };
  };
  return {
    verify,
    async has(sid) {
      // The ID becomes part of a file name.
      if (!/^[\w-]+$/u.test(sid)) return false;
      await state.refresh();
      return (await state.read(getFilePath(sid), zHostKey)) !== undefined;
    },
    async enroll(token, secret) {
      const [, sid = ''] = ENROLLMENT_TOKEN_PATTERN.exec(token) ?? [];
      const proof = { secret_sha256: hash('sha256', secret) };
      // Store the key before using up the token, so that a crash in between doesn't lock the host out.
      const refusal = await enrollments
        .use(token, (workload) => state.create(getFilePath(sid), zHostKey, { format, workload, proof }))
        .then(
          () => undefined,
          (error: unknown) => error,
        );
      return await verify(formatHostKey(sid, secret)).catch((error) => Promise.reject(refusal ?? error));
    },
    async trust({ workload, sid }, proof) {
      if (await state.create(getFilePath(sid), zHostKey, { format, workload, proof }))
        return formatHostKey(sid, '');
      throw new ColonnadeError('conflict', 'an enrollment with this ID already exists');
    },
  };
}

/**
 * Wraps `revocations` so that revoking an enrolment also deletes its key. Revocations are forgotten in the end, but
 * keys never expire.
 */
export function withHostKeyDeletionOnRevoke(
  state: KmsStateStore,
  revocations: RevocationStore,
): RevocationStore {
  return {
    ...revocations,
    async revoke(sid, untilS) {
      await revocations.revoke(sid, untilS);
      await state.remove(getFilePath(sid));
    },
  };
}

function unknownKeyError(): ColonnadeError {
  return new ColonnadeError(
    'unauthorized',
    'the key is unknown or revoked; ask an admin for a new enrollment',
  );
}
