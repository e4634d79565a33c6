import { createDecipheriv } from 'node:crypto';
import {
  type Call,
  ColonnadeError,
  type ErrorCode,
  type kmsRelease,
  LIMITS,
  parseMessage,
} from '@colonnade/contracts';
import { currentTrace } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';
import type { z } from 'zod';
import type { OpenFor } from '../open-secrets.ts';
import type { Bundle } from './cache.ts';

/** The facts about a merge that crypto-kms checks and audits. */
export type MergeFacts = OpenFor & { pillarenv: string; clock: number };

/**
 * Has crypto-kms audit a merge, and decrypts its bundles.
 * @returns the values of all bundles, in order
 * @throws ColonnadeError from crypto-kms or the bus, or `decrypt_failed` if a key doesn't match
 */
export type OpenBundles = (merge: MergeFacts, bundles: readonly Bundle[], call: Call) => Promise<Value[]>;

type Request = z.output<typeof kmsRelease.request>;
type Release = (request: Request, call: Call) => Promise<z.output<typeof kmsRelease.response>>;
type Member = {
  merge: MergeFacts;
  bundles: readonly Bundle[];
  call: Call;
  traceparent: string | undefined;
  opened: PromiseWithResolvers<Value[]>;
};

/**
 * The longest that a group waits for the previous group's response, so that one slow response doesn't hold up other
 * merges.
 */
const WAIT_MS = 10;
const [NONCE_BYTES, TAG_BYTES] = [12, 16];

/** Sends concurrent merges in one message. Keys and values are kept only for the lifetime of their group. */
export function createGroups(release: Release): OpenBundles {
  let members: Member[] = [];
  let bundleCount = 0;
  let underWay: Promise<void> | undefined;
  let timer: NodeJS.Timeout | undefined;
  const leave = (): void => {
    if (members.length === 0) return;
    clearTimeout(timer);
    const sent = answerGroup(members, release).then(() => {
      if (underWay !== sent) return;
      underWay = undefined;
      leave();
    });
    [members, bundleCount, underWay] = [[], 0, sent];
  };
  return (merge, bundles, call) => {
    if (bundleCount + bundles.length > LIMITS.kmsBatchItems) leave();
    if (members.length === 0) {
      if (underWay === undefined) process.nextTick(leave);
      else timer = setTimeout(leave, WAIT_MS);
    }
    const opened = Promise.withResolvers<Value[]>();
    members.push({ merge, bundles, call, traceparent: currentTrace()?.traceparent, opened });
    bundleCount += bundles.length;
    return opened.promise;
  };
}

/** Settles every member's promise. Never throws. */
async function answerGroup(members: readonly Member[], release: Release): Promise<void> {
  try {
    const bundles = [...new Set(members.flatMap((member) => member.bundles))];
    const { call } = members.reduce((a, b) => (a.call.deadlineMs > b.call.deadlineMs ? a : b));
    const { merges, keys } = await release(requestOf(members, bundles), call);
    const values = new Map(bundles.map((bundle, i) => [bundle, openBundle(bundle, keys[i])]));
    for (const [i, { opened, bundles: own }] of members.entries()) {
      const answer = merges[i];
      if (answer?.ok === false)
        opened.reject(new ColonnadeError(answer.error.code as ErrorCode, answer.error.message));
      else if (answer?.ok && own.every((bundle) => values.get(bundle)))
        opened.resolve(own.flatMap((bundle) => values.get(bundle) ?? []));
      else opened.reject(new ColonnadeError('decrypt_failed', 'a key does not match its bundle'));
    }
  } catch (thrown) {
    for (const { opened } of members) opened.reject(thrown);
  }
}

function requestOf(members: readonly Member[], bundles: readonly Bundle[]): Request {
  const askers: Request['askers'] = [];
  const merges = members.map(
    ({ merge: { token, master, minionId, pillarenv, clock }, bundles: own, traceparent }) => {
      const known = askers.findIndex((asker) => asker.master === master && asker.token === token);
      const asker = known >= 0 ? known : askers.push({ token, master }) - 1;
      return {
        asker,
        bundles: own.map((bundle) => bundles.indexOf(bundle)),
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
function openBundle({ sealed }: Bundle, keyB64: string | null | undefined): Value[] | undefined {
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
