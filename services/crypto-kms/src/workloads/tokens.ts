import { createHash, randomBytes, randomUUID, timingSafeEqual } from 'node:crypto';
import path from 'node:path';
import {
  ColonnadeError,
  ENROLLMENT_TOKEN_PATTERN,
  int,
  WORKLOAD_AUDIENCE,
  WORKLOAD_LIFETIME_S,
  WORKLOAD_SKEW_S,
  WORKLOAD_TOKEN_TYP,
  type Workload,
  type WorkloadAlgorithm,
  type WorkloadTokenType,
  workloadTokenSubject,
  zWorkload,
} from '@colonnade/contracts';
import { createWorkloadVerifierReturningKey, type WorkloadIdentity } from '@colonnade/identity';
import { type KmsStateStore, removeExpiredEntries } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { SignJWT } from 'jose';
import { z } from 'zod';
import type { RevocationStore } from '../spent-tokens.ts';
import type { SigningKeyProvider } from './signing-keys.ts';

export type IssuedWorkloadToken = { token: string; jti: string; expires_at_ms: number };

export type IssueOptions = {
  /** The id of the enrolment that the token came from. */
  sid?: string | undefined;
  /** Defaults to Colonnade's own audience. */
  audience?: string | undefined;
  algorithm?: WorkloadAlgorithm | undefined;
  type?: WorkloadTokenType | undefined;
  /** The `gen` of the token being renewed. Defaults to the active key version. */
  gen?: number | undefined;
};

/**
 * `gen` is the key version that signed the first token in a chain of renewals. It is capped at the version that signed
 * the current token.
 */
type VerifiedWorkload = WorkloadIdentity & { gen: number };

export type WorkloadTokenService = {
  issuer: string;
  issue(workload: Workload, options?: IssueOptions): Promise<IssuedWorkloadToken>;
  /**
   * Checks the signature, claims and revocation status of a token addressed to Colonnade. Use `LiveTaskCache` to check that
   * its task is still active. A token is also refused if its chain of renewals began with a key below the minimum
   * version, because a forged token could otherwise be renewed forever.
   * @throws ColonnadeError `unauthorized`, `unavailable`
   */
  verify(token: string): Promise<VerifiedWorkload>;
};

/** Issues and verifies workload tokens. Each lasts at most 15 minutes, and its holder can renew it. */
export function createWorkloadTokenService(deps: {
  keys: SigningKeyProvider;
  issuer: string;
  revocations: Pick<RevocationStore, 'isRevoked'>;
  nowS: () => number;
}): WorkloadTokenService {
  const { keys, issuer, revocations, nowS } = deps;
  const check = createWorkloadVerifierReturningKey({
    keys: { getIssuer: async () => issuer, find: (kid) => keys.find(kid) },
    audience: WORKLOAD_AUDIENCE,
    nowMs: () => nowS() * 1000,
  });
  return {
    issuer,
    async issue(workload, options = {}) {
      const { sid, audience, algorithm = 'EdDSA', type = WORKLOAD_TOKEN_TYP } = options;
      const now = nowS();
      const exp = now + WORKLOAD_LIFETIME_S;
      const { alg, kid, privateKey, version } = await keys.getSigner(algorithm);
      const { gen = version } = options;
      const jti = randomUUID();
      const token = await new SignJWT({ colonnade: workload, gen, ...(sid === undefined ? {} : { sid }) })
        .setProtectedHeader({ alg, kid, typ: type })
        .setIssuer(issuer)
        .setSubject(workloadTokenSubject(workload))
        .setAudience(audience ?? WORKLOAD_AUDIENCE)
        .setIssuedAt(now)
        // Backdate `nbf`, or a verifier with a slightly slow clock would refuse a new token.
        .setNotBefore(now - WORKLOAD_SKEW_S)
        .setExpirationTime(exp)
        .setJti(jti)
        .sign(privateKey);
      return { token, jti, expires_at_ms: exp * 1000 };
    },
    async verify(token) {
      const { content: identity, key } = await check(token);
      if (identity.sid !== undefined && (await revocations.isRevoked(identity.sid)))
        throw new ColonnadeError('unauthorized', 'the identity is refused: its enrollment was revoked');
      const gen = Math.min(identity.gen ?? key.version, key.version);
      if (gen < keys.minVersion())
        throw new ColonnadeError(
          'unauthorized',
          'the identity is refused: the key that signed its first token was barred',
        );
      return { ...identity, gen };
    },
  };
}

const zEnrollment = z.strictObject({
  format: z.literal('colonnade-enrolment/1'),
  workload: zWorkload,
  secret_sha256: z.string().regex(/^[0-9a-f]{64}$/u),
  expires_at_ms: int({ min: 0 }),
});

/**
 * Pending enrolments, which let a host claim its first identity. Each is stored as `enrolments/<sid>.json` until it is
 * used.
 */
export type PendingEnrollmentStore = {
  /**
   * @returns the one-time token. Only its hash is stored
   * @throws ColonnadeError `conflict` if the sid already exists
   */
  create(
    workload: Workload,
    sid: string,
    lifetimeS: number,
  ): Promise<{ token: string; expires_at_ms: number }>;
  /**
   * Runs `beforeUse` for a valid token, and then uses the token up. When several callers try at once, exactly one
   * succeeds.
   * @throws ColonnadeError `unauthorized`
   */
  use(
    token: string,
    beforeUse?: (workload: Workload) => Promise<unknown>,
  ): Promise<{ workload: Workload; sid: string }>;
};

/** @throws ColonnadeError `misconfigured` if other users can access the folder */
export async function openPendingEnrollmentStore(
  state: KmsStateStore,
  nowMs: () => number,
  dateGuard: DateGuard = { trustedNowMs: nowMs },
): Promise<PendingEnrollmentStore> {
  const dir = 'enrolments';
  state.open(dir);
  const getFilePath = (sid: string) => path.join(dir, `${sid}.json`);
  return {
    async create(workload, sid, lifetimeS) {
      await removeExpiredEntries(
        state,
        dir,
        zEnrollment,
        (enrollment) => enrollment.expires_at_ms <= (dateGuard.trustedNowMs() ?? 0),
      );
      const secret = randomBytes(32).toString('base64url');
      const expires_at_ms = nowMs() + lifetimeS * 1000;
      const isCreated = await state.create(getFilePath(sid), zEnrollment, {
        format: 'colonnade-enrolment/1',
        workload,
        secret_sha256: hash(secret).toString('hex'),
        expires_at_ms,
      });
      if (!isCreated) throw new ColonnadeError('conflict', 'an enrollment with this ID already exists');
      return { token: `cole_${sid}_${secret}`, expires_at_ms };
    },
    async use(token, beforeUse) {
      const [, sid = '', secret = ''] = ENROLLMENT_TOKEN_PATTERN.exec(token) ?? [];
      await state.refresh();
      const enrollment = sid === '' ? undefined : await state.read(getFilePath(sid), zEnrollment);
      const storedHash = Buffer.from(enrollment?.secret_sha256 ?? '00'.repeat(32), 'hex');
      const isMatch = timingSafeEqual(storedHash, hash(secret));
      if (enrollment === undefined || !isMatch || enrollment.expires_at_ms <= nowMs())
        throw invalidTokenError();
      await beforeUse?.(enrollment.workload);
      // Removing the file is what uses up the token, so only one caller can succeed.
      if (!(await state.remove(getFilePath(sid)))) throw invalidTokenError();
      return { workload: enrollment.workload, sid };
    },
  };
}

function hash(secret: string): Buffer {
  return createHash('sha256').update(secret).digest();
}

function invalidTokenError(): ColonnadeError {
  return new ColonnadeError('unauthorized', 'the one-time token is unknown, used already or expired');
}
