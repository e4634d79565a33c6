// A restore forgets the tokens that masters were given after the backup, but crypto-kms's signature still shows that they
// are genuine. It forgets later revocations too, so a master gets only one such token, and only while it is locked out.
import type { Auditor } from '@colonnade/audit';
import {
  type CallContext,
  ColonnadeError,
  estateRegisterMinion,
  masterTokenSubject,
  toColonnadeError,
} from '@colonnade/contracts';
import { isFromEarlierIncarnation, type MasterRecord, parseMasterHosts } from '@colonnade/estate-store';
import { createMasterVerifier, type KmsPublicKeyCache } from '@colonnade/identity';
import type { Estate } from '../estate/estate.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import { HTTP_PROBLEMS } from '../http/problem.ts';
import { readCredentialMetadata } from '../identity/credentials.ts';
import type { KmsClient } from '../kms/kms.ts';
import { AUTO_REGISTRATION_AUTHOR } from '../minions/register-minion.ts';
import { readClock } from '../minions/states/record.ts';
import { changeTokens } from './masters.ts';

type Deps = { estate: Estate; kms: KmsClient; keys: KmsPublicKeyCache; auditor: Auditor };

const CLOCK_SKEW_MS = 300_000;

const createRefusal = () => new ColonnadeError('unauthorized', 'the token is not valid for this master');

/** @returns a function that resolves once the token is listed, or throws ColonnadeError `unauthorized` */
export function createTokenRelister({ estate, kms, keys, auditor }: Deps) {
  const verify = createMasterVerifier({
    findKey: keys.findMasterKey,
    verifyWorkload: () => Promise.reject(new ColonnadeError('unauthorized', 'an identity must enroll again')),
  });
  return async (token: string, id: string, call: CallContext): Promise<void> => {
    const { sub, tokenId, issuedAtMs = 0 } = await verify(token);
    const master = await estate.store.getMaster(id);
    if (master === undefined || sub !== masterTokenSubject(id)) throw createRefusal();
    if (master.tokenIds.includes(tokenId)) return;
    if (
      !(await mayHaveBeenForgotten(estate.store, master, issuedAtMs)) ||
      (await kms.isRevoked(tokenId, call))
    )
      throw createRefusal();
    const span = auditor.begin({
      verb: 'create',
      requestURI: estateRegisterMinion.subject,
      user: { username: sub, groups: [AUTO_REGISTRATION_AUTHOR] },
      objectRef: { resource: 'masters', name: id, subresource: 'tokens' },
    });
    await span.received();
    try {
      await changeTokens(
        estate,
        createRequestlessActor(AUTO_REGISTRATION_AUTHOR),
        id,
        ({ tick, tokenIds }) => {
          if (tokenIds.includes(tokenId)) return tokenIds;
          if (tick !== master.tick) throw new ColonnadeError('conflict', 'the master has just changed');
          return [...tokenIds, tokenId];
        },
      );
    } catch (error) {
      const { code } = toColonnadeError(error);
      await span.complete({ code: HTTP_PROBLEMS[code].status, reason: code });
      throw error;
    }
    await span.complete({ code: 201, annotations: { 'colonnade/decision': 'allow' } });
  };
}

/**
 * Whether an unlisted token can be newer than the backup, and its master has used no other since the restore. A token
 * that an earlier restore forgot was never revoked, so only its age keeps it out.
 */
export async function mayHaveBeenForgotten(
  store: Estate['store'],
  master: MasterRecord,
  issuedAtMs: number,
): Promise<boolean> {
  const clock = await readClock(store);
  // A master without tokens was cut off on purpose.
  if (master.tokenIds.length === 0 || !isFromEarlierIncarnation(master, clock)) return false;
  // A backup keeps the masters' reports, but not the notes of their tokens' uses.
  const [report] = await store.getMasterReports(clock.incarnation, [master.id]);
  if (parseMasterHosts(report).hosts.some(({ atMs }) => atMs > issuedAtMs + CLOCK_SKEW_MS)) return false;
  const credentials = await readCredentialMetadata(store, master.tokenIds);
  return credentials.every(({ usedAtMs }) => usedAtMs === undefined);
}
