import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  type Call,
  ColonnadeError,
  type ErrorCode,
  type estateRegisterMinion,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { z } from 'zod';
import type { MergeRecord } from './audit-records.ts';
import type { EstateCache } from './estate-cache.ts';
import type { EstateView } from './estate-view.ts';
import { type AskKms, openSecrets, secretsOf } from './open-secrets.ts';
import { type Merged, type PillarenvPolicy, type Plan, planMerge } from './plan.ts';
import type { VerifyToken } from './verify-token.ts';

export type MergeRequest = {
  token: string;
  master: string;
  minionId: string;
  pillarenv: string;
  /** `false`: a minion that the estate does not have is answered for like a new one, and not registered. */
  register?: boolean | undefined;
};
export type MergeAnswer = { clock: number; pillar: { readonly [name: string]: Value } };

export type MergeDeps = {
  estate: Pick<EstateCache, 'read'>;
  verifyToken: VerifyToken;
  askKms: AskKms;
  /** Asks the owner of the estate to take in a minion that is not there yet, or what that would make it. */
  registerMinion: (request: NewMinion, call: Call) => Promise<Registered>;
  policy: PillarenvPolicy;
  beginRecord: (request: MergeRequest) => MergeRecord;
};

type NewMinion = Pick<MergeRequest, 'token' | 'master' | 'minionId' | 'register'>;
type Registered = z.output<typeof estateRegisterMinion.response>;
type MergedPlan = Extract<Plan, { kind: 'merged' }>;

/**
 * The merged pillar of a minion, secrets opened. Whole or not at all, and on record before it is
 * returned. The record is stored while the KMS opens, since all it says is known by then: a merge whose secrets are not
 * opened after all has a record of that refusal beside it.
 * @throws ColonnadeError `unauthorized` | `unknown_master` | `unknown_minion` | `forbidden` | `bad_request` |
 *   `unavailable` | `kms_unavailable` | `kms_refused` | `bus_unavailable` (not on record)
 */
export async function answerMerge(request: MergeRequest, deps: MergeDeps, call: Call): Promise<MergeAnswer> {
  const record = deps.beginRecord(request);
  const { tokenId } = await deps.verifyToken(request.token, request.master);
  const { clock, plan } = await planOrRegister(request, tokenId, deps, call);
  const secrets = secretsOf(plan.merged);
  // The KMS is asked first, and its request has left before the record is made: then all of that overlaps its work.
  const opening = openSecrets(secrets, request, deps.askKms, call);
  const recorded = nextTurn().then(() => record.store({ clock, secrets: secrets.length }));
  // Whichever fails first must not leave the other's failure to nobody.
  recorded.catch(() => {});
  const opened = await opening;
  await recorded;
  return { clock, pillar: buildPillar(plan.merged, opened) };
}

async function planOrRegister(
  request: MergeRequest,
  tokenId: string,
  deps: MergeDeps,
  call: Call,
): Promise<{ clock: number; plan: MergedPlan }> {
  const read = (supposed?: readonly string[]) =>
    deps.estate.read(call, (view) =>
      planMerge(supposeMinion(view, request, supposed), { ...request, tokenId }, deps.policy),
    );
  let { clock, result } = await read();
  if (result.kind === 'unknown_minion' && result.onUnknownMinion === 'register') {
    const { collections } = await deps.registerMinion(request, call);
    ({ clock, result } = await read(collections));
  }
  if (result.kind === 'merged') return { clock: clock.tick, plan: result };
  throw new ColonnadeError('unknown_minion', 'the minion is not registered with this master');
}

/** The estate with the minion in these collections, if it has no such minion. */
function supposeMinion(
  view: EstateView,
  { master, minionId }: MergeRequest,
  supposed: readonly string[] | undefined,
): EstateView {
  if (supposed === undefined) return view;
  return {
    ...view,
    minion(ofMaster, id) {
      const found = view.minion(ofMaster, id);
      if (found !== undefined || ofMaster !== master || id !== minionId) return found;
      // One of them may have been deleted since.
      const collections = supposed.filter((one) => view.tree().get(one) !== undefined);
      return { master, id, collections, registeredBy: '', tick: 0 };
    },
  };
}

function buildPillar(merged: Merged, opened: ReadonlyMap<PillarRecord, Value>): MergeAnswer['pillar'] {
  const pillar: { [name: string]: Value } = Object.create(null);
  for (const [name, { winner }] of merged) {
    const value = winner.isSecret ? opened.get(winner) : winner.value;
    // Cannot be: every sealed winner was opened. A pillar without it would be a partial one.
    if (value === undefined) throw new ColonnadeError('internal', 'a secret was not opened');
    pillar[name] = value;
  }
  return pillar;
}

/**
 * As answerMerge. Bringing stored values under another key is no change of the estate, so what is cached goes on standing
 * under the key before. When that opens nothing any more, the merge is made once again from what the store holds now.
 */
export async function answerRewrapped(
  request: MergeRequest,
  deps: MergeDeps,
  call: Call,
): Promise<MergeAnswer> {
  try {
    return await answerMerge(request, deps, call);
  } catch (thrown) {
    if (!isKeyUnknown(thrown)) throw thrown;
    const read: MergeDeps['estate']['read'] = (c, compute) => deps.estate.read(c, compute, { fresh: true });
    return await answerMerge(request, { ...deps, estate: { read } }, call);
  }
}

function isKeyUnknown(thrown: unknown): boolean {
  return (
    thrown instanceof ColonnadeError &&
    thrown.cause instanceof ColonnadeError &&
    thrown.cause.code === 'kid_unknown'
  );
}

type Request = z.output<typeof estateRegisterMinion.request>;

/** What the owner of the estate may answer that the master should hear as it is. */
const SAID: ReadonlySet<ErrorCode> = new Set([
  'unauthorized',
  'forbidden',
  'unknown_master',
  'unknown_minion',
]);

/**
 * Asks pillar-api, the one writer of the estate, to register a minion on its first request. With `register: false` it only says
 * of which collections the minion would be a member.
 * @throws ColonnadeError `unauthorized` | `unknown_master` | `unknown_minion`, or `unavailable` for everything else
 */
export async function registerMinion(
  { token, master, minionId, register }: NewMinion,
  ask: (request: Request, call: Call) => Promise<Registered>,
  call: Call,
): Promise<Registered> {
  try {
    return await ask(
      { token, master, minion_id: minionId, ...(register === false ? { register } : {}) },
      call,
    );
  } catch (thrown) {
    const error = toColonnadeError(thrown);
    if (SAID.has(error.code)) throw error;
    throw new ColonnadeError('unavailable', 'the minion could not be registered', { cause: thrown });
  }
}
