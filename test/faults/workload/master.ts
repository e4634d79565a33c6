import { setTimeout as delay } from 'node:timers/promises';
import { type BridgeReply, ColonnadeError } from '@colonnade/contracts';
import type { RequestPillar } from '@colonnade/embedded';
import type { Random } from '@colonnade/test-support/random';
import { findSecretLeaks } from '@colonnade/test-support/secret-leaks';
import type { Value } from '@colonnade/value';
import {
  ABSENT,
  getCallTime,
  getReturnTime,
  incrementCount,
  type RunHistory,
  recordAttempt,
  recordViolation,
  type ValueId,
} from '../history.ts';
import {
  MEMBERSHIP_KEY,
  MINIONS,
  parseValueId,
  REGISTERS,
  ROAMER_COLLECTIONS,
  ROAMING_MINION,
} from './estate.ts';

export type MasterOptions = {
  client: number;
  master: string;
  random: Random;
  requestPillar: RequestPillar;
  history: RunHistory;
  canary: string;
  stop: AbortSignal;
  /** The longest pause between two requests. */
  pauseMs?: number | undefined;
  /** How long the master waits for a pillar. */
  ttlMs: number;
};

const PAUSE_MS = 120;
/** A stalled connection must not block the master forever. */
const GRACE_MS = 3000;
/** These errors mean "try again later". Any other would blame the master for a server fault. */
const RETRYABLE_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'kms_unavailable',
  'overloaded',
  'expired',
  'redis_unavailable',
  // Returned after two mergers have died while handling the request, which injected faults can cause.
  'internal',
]);

/** Simulates a Salt master that requests one pillar after another. */
export async function runMaster(options: MasterOptions): Promise<void> {
  const { random, stop, master } = options;
  const minions = MINIONS.filter((name) => name.startsWith(`${master}/`));
  while (!stop.aborted) {
    await requestAndRecordPillar(options, random.pick(minions));
    await delay(1 + random.below(options.pauseMs ?? PAUSE_MS), undefined, { signal: stop }).catch(() => {});
  }
}

/** @returns whether the pillar arrived */
export async function requestAndRecordPillar(options: MasterOptions, minion: string): Promise<boolean> {
  const { history, canary, requestPillar, ttlMs } = options;
  const minionId = minion.slice(minion.indexOf('/') + 1);
  const call = getCallTime();
  const reply = await withTimeout(
    requestPillar({ minionId, pillarenv: 'auto', ttlMs }),
    ttlMs + GRACE_MS,
  ).catch((error) => {
    const code = error instanceof ColonnadeError ? error.code : 'internal';
    incrementCount(history.refusals, `bridge client: ${code}`);
    if (code === 'internal') recordViolation(history, 'wrong reply', String(error));
    return undefined;
  });
  const end = getReturnTime();
  recordAttempt(history, `the pillar of ${minion}`, call, reply?.ok === true);
  if (reply === undefined) return false;
  if (!reply.ok) {
    recordRefusal(history, reply.error, canary);
    return false;
  }
  const { client } = options;
  const seen = readPillar(history, minion, reply, canary);
  history.merges.push({ client, minion, call, return: end, clock: Number(reply.clock), seen });
  return true;
}

function recordRefusal(
  history: RunHistory,
  { code, message }: { code: string; message: string },
  canary: string,
): void {
  incrementCount(history.refusals, `bridge: ${code}`);
  if (!RETRYABLE_CODES.has(code))
    recordViolation(history, 'wrong refusal', `a merge failed with ${code}: ${message}`);
  for (const leak of findSecretLeaks('a bridge error', Buffer.from(message), [canary]))
    recordViolation(history, 'leak', leak);
}

/** Reads each register's value from a merged pillar. Any name that the minion should not see is a violation. */
function readPillar(
  history: RunHistory,
  minion: string,
  reply: Extract<BridgeReply, { ok: true }>,
  canary: string,
): ReadonlyMap<string, ValueId> {
  const pillar = reply.pillar as Readonly<Record<string, Value>>;
  const seen = new Map<string, ValueId>();
  const expected = REGISTERS.filter(({ seenBy }) => seenBy.includes(minion));
  for (const { key, name, isSecret } of expected) {
    const value = pillar[name];
    const id = value === undefined ? ABSENT : parseValueId(value, isSecret ? canary : undefined);
    if (id === undefined) recordViolation(history, 'torn value', `${key} in a pillar of ${minion}`);
    else seen.set(key, id);
  }
  const names = new Set(expected.map(({ name }) => name));
  if (minion === ROAMING_MINION) {
    names.add('from');
    const from = pillar.from;
    if (typeof from !== 'string' || !(ROAMER_COLLECTIONS as readonly string[]).includes(from)) {
      recordViolation(history, 'partial pillar', `the pillar of ${minion} has no value from any collection`);
    } else seen.set(MEMBERSHIP_KEY, from);
  }
  for (const name of Object.keys(pillar)) {
    if (!names.has(name)) recordViolation(history, 'foreign pillar', `${minion} was given ${name}`);
  }
  return seen;
}

async function withTimeout<T>(promise: Promise<T>, timeoutMs: number): Promise<T> {
  const controller = new AbortController();
  const timeout = delay(timeoutMs, undefined, { signal: controller.signal }).then(() => {
    throw new ColonnadeError('unavailable', 'the bridge did not respond');
  });
  timeout.catch(() => {});
  promise.catch(() => {});
  return await Promise.race([promise, timeout]).finally(() => controller.abort());
}
