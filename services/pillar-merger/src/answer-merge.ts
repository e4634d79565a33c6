import type { MergeRecord } from '@colonnade/audit';
import {
  type Call,
  ColonnadeError,
  type ErrorCode,
  type estateRegisterMinion,
  toColonnadeError,
} from '@colonnade/contracts';
import type { EstateView } from '@colonnade/merge';
import {
  factsOf,
  layeredKeys,
  neededKeys,
  type PillarenvPolicy,
  type Plan,
  planMerge,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import { buildPillar } from './build-pillar.ts';
import type { OpenFromBundles } from './bundles/open.ts';
import type { EstateCache } from './estate-cache.ts';
import { storedBytes } from './estate-view.ts';
import { type AskGenerate, planWithGenerated } from './lacking-values.ts';
import { type AskKms, openSecrets, secretsOf } from './open-secrets.ts';
import { withPolicies } from './policies.ts';
import { readGrains } from './read-grains.ts';
import { type AskAccepted, acceptedKeys, servesGeneration } from './serve-generation.ts';
import type { VerifyToken } from './verify-token.ts';

export type MergeRequest = {
  token: string;
  master: string;
  minionId: string;
  pillarenv: string;
  /** `false`: a minion that the estate does not have is answered for like a new one, and not registered. */
  register?: boolean | undefined;
  /** When this merger took the request, for its audit record: milliseconds since 1970. */
  receivedAtMs: number;
};
export type MergeAnswer = {
  clock: number;
  pillar: { readonly [name: string]: Value };
  /** The names whose values have markers for number keys, bytes or large integers. */
  marked?: readonly string[];
};

export type MergeDeps = {
  estate: Pick<EstateCache, 'read'>;
  verifyToken: VerifyToken;
  openFromBundles: OpenFromBundles;
  askKms: AskKms;
  askAccepted: AskAccepted;
  askGenerate: AskGenerate;
  /** Asks pillar-api to register an unknown minion, or only which memberships it would get. */
  registerMinion: (request: NewMinion, call: Call) => Promise<Registered>;
  policy: PillarenvPolicy;
  beginRecord: (request: MergeRequest) => MergeRecord;
  /** Waits until there is room for a merge of about this size. */
  reserve?: (bytes: number) => Promise<void>;
  /** Gets the master of each merge that succeeds. */
  onServed?: (master: string) => void;
};

type NewMinion = Pick<MergeRequest, 'token' | 'master' | 'minionId' | 'register'>;
type Registered = z.output<typeof estateRegisterMinion.response>;
type MergedPlan = Extract<Plan, { kind: 'merged' }> & {
  fromGeneration: boolean;
  grains: ValueObject | undefined;
};

/**
 * A minion's merged pillar with its secrets opened. It is whole or fails, and is recorded before it is returned.
 * crypto-kms records a merge that is opened from bundles. Any other merge is recorded here while crypto-kms opens its
 * secrets; if that fails, a record of the refusal follows.
 * @throws ColonnadeError `unauthorized` | `unknown_master` | `unknown_minion` | `forbidden` | `bad_request` |
 * `unavailable` | `kms_unavailable` | `kms_refused` | `bus_unavailable` (not recorded)
 */
export async function answerMerge(request: MergeRequest, deps: MergeDeps, call: Call): Promise<MergeAnswer> {
  const { tokenId } = await deps.verifyToken(request.token, request.master);
  const readPlan = () => planOrRegister(request, tokenId, deps, call);
  const { clock, plan } = await planWithGenerated(request, readPlan, deps.askGenerate, call);
  await deps.reserve?.(storedBytes(plan.merged));
  const { keys, grains, ...served } = plan.fromGeneration
    ? await acceptedKeys(request, plan.merged, deps.askAccepted, call)
    : { keys: layeredKeys(plan.merged), grains: plan.grains };
  const needed = neededKeys(keys);
  const secrets = secretsOf(needed);
  // A generation may hold secrets that the estate no longer has, and its record names it.
  const isBundled = secrets.length > 0 && !plan.fromGeneration;
  let opened = isBundled ? await deps.openFromBundles(secrets, { ...request, clock }, call) : undefined;
  if (opened === undefined) {
    const opening = openSecrets(secrets, request, deps.askKms, call);
    const recorded = deps.beginRecord(request).store({ clock, secrets: secrets.length, ...served });
    // If the other promise fails first, this one's failure must not go unhandled.
    recorded.catch(() => {});
    opened = await opening;
    await recorded;
  }
  const { pillar, marked } = buildPillar(needed, factsOf(request.master, request.minionId), opened, grains);
  const answer = { clock, pillar, ...(marked.length > 0 && { marked }) };
  deps.onServed?.(request.master);
  if (plan.fromGeneration) return answer;
  return { ...answer, pillar: withPolicies(pillar, plan.merged, plan.envs.includes('base')) };
}

async function planOrRegister(
  request: MergeRequest,
  tokenId: string,
  deps: MergeDeps,
  call: Call,
): Promise<{ clock: number; plan: MergedPlan }> {
  const read = (supposed?: readonly string[]) =>
    deps.estate.read(call, (view) => {
      const plan = planMerge(supposeMinion(view, request, supposed), { ...request, tokenId }, deps.policy);
      if (plan.kind !== 'merged') return plan;
      const fromGeneration = servesGeneration(view, request, plan.scopes);
      const grains = fromGeneration ? undefined : readGrains(view, request, plan.merged);
      return { ...plan, fromGeneration, grains };
    });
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

/**
 * Like answerMerge. A rewrap is no change of the estate, so cached values stay under the older key. When that key no
 * longer opens, the merge is repeated once from the store.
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

/** The errors of pillar-api that the master gets unchanged. */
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
