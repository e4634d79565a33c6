import { createDecipheriv } from 'node:crypto';
import {
  type CallContext,
  ColonnadeError,
  type ErrorCode,
  type kmsReleaseBundleKeys,
  LIMITS,
  parseMessage,
} from '@colonnade/contracts';
import { getCurrentTrace } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';
import type { z } from 'zod';
import type { SecretRequester } from '../decrypt-secrets.ts';
import type { SecretBundle } from './cache.ts';

/** The facts about a merge that crypto-kms checks and audits. */
export type MergeAuditContext = SecretRequester & { pillarenv: string; clock: number };

/**
 * Has crypto-kms audit a merge, and decrypts its bundles.
 * @returns the values of all bundles, in order
 * @throws ColonnadeError from crypto-kms or the bus, or `decrypt_failed` if a key doesn't match
 */
export type AuditAndDecryptBundles = (
  merge: MergeAuditContext,
  bundles: readonly SecretBundle[],
  call: CallContext,
) => Promise<Value[]>;

type ReleaseRequest = z.output<typeof kmsReleaseBundleKeys.request>;
type ReleaseKeys = (
  request: ReleaseRequest,
  call: CallContext,
) => Promise<z.output<typeof kmsReleaseBundleKeys.response>>;
type BatchMember = {
  merge: MergeAuditContext;
  bundles: readonly SecretBundle[];
  call: CallContext;
  traceparent: string | undefined;
  opened: PromiseWithResolvers<Value[]>;
};

/**
 * The longest that a batch waits for the previous batch's response, so that one slow response doesn't hold up other
 * merges.
 */
const MAX_WAIT_MS = 10;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Sends concurrent merges in one message. Keys and values are kept only for the lifetime of their batch. */
export function createKeyReleaseBatcher(release: ReleaseKeys): AuditAndDecryptBundles {
  let members: BatchMember[] = [];
  let bundleCount = 0;
  let inFlight: Promise<void> | undefined;
  let timer: NodeJS.Timeout | undefined;
  const flush = (): void => {
    if (members.length === 0) return;
    clearTimeout(timer);
    const pendingBatch = sendBatch(members, release).then(() => {
      if (inFlight !== pendingBatch) return;
      inFlight = undefined;
      flush();
    });
    members = [];
    bundleCount = 0;
    inFlight = pendingBatch;
  };
  return (merge, bundles, call) => {
    if (bundleCount + bundles.length > LIMITS.kmsBatchItems) flush();
    if (members.length === 0) {
      if (inFlight === undefined) process.nextTick(flush);
      else timer = setTimeout(flush, MAX_WAIT_MS);
    }
    const opened = Promise.withResolvers<Value[]>();
    members.push({ merge, bundles, call, traceparent: getCurrentTrace()?.traceparent, opened });
    bundleCount += bundles.length;
    return opened.promise;
  };
}

/** Settles every member's promise. Never throws. */
async function sendBatch(members: readonly BatchMember[], release: ReleaseKeys): Promise<void> {
  try {
    const bundles = [...new Set(members.flatMap((member) => member.bundles))];
    const { call } = members.reduce((a, b) => (a.call.deadlineMs > b.call.deadlineMs ? a : b));
    const { merges, keys } = await release(buildReleaseRequest(members, bundles), call);
    const values = new Map(bundles.map((bundle, i) => [bundle, openBundle(bundle, keys[i])]));
    for (const [i, { opened, bundles: memberBundles }] of members.entries()) {
      const result = merges[i];
      if (result?.ok === false)
        opened.reject(new ColonnadeError(result.error.code as ErrorCode, result.error.message));
      else if (result?.ok && memberBundles.every((bundle) => values.get(bundle)))
        opened.resolve(memberBundles.flatMap((bundle) => values.get(bundle) ?? []));
      else opened.reject(new ColonnadeError('decrypt_failed', 'a key does not match its bundle'));
    }
  } catch (error) {
    for (const { opened } of members) opened.reject(error);
  }
}

function buildReleaseRequest(
  members: readonly BatchMember[],
  bundles: readonly SecretBundle[],
): ReleaseRequest {
  const askers: ReleaseRequest['askers'] = [];
  const merges = members.map(
    ({ merge: { token, master, minionId, pillarenv, clock }, bundles: memberBundles, traceparent }) => {
      const existingIndex = askers.findIndex((asker) => asker.master === master && asker.token === token);
      const asker = existingIndex >= 0 ? existingIndex : askers.push({ token, master }) - 1;
      return {
        asker,
        bundles: memberBundles.map((bundle) => bundles.indexOf(bundle)),
        minion_id: minionId,
        pillarenv,
        clock,
        traceparent,
      };
    },
  );
  return { askers, bundles: bundles.map(({ label }) => label), merges };
}

/** Returns undefined if the key is missing or wrong. */
function openBundle({ sealed }: SecretBundle, keyB64: string | null | undefined): Value[] | undefined {
  if (typeof keyB64 !== 'string') return undefined;
  const key = Buffer.from(keyB64, 'base64');
  let plaintext: Buffer | undefined;
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    });
    plaintext = decipher
      .setAuthTag(sealed.subarray(-TAG_BYTES))
      .update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
    decipher.final();
    return parseMessage(plaintext) as Value[];
  } catch {
    return undefined;
  } finally {
    key.fill(0);
    plaintext?.fill(0);
  }
}
