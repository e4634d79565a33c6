import type { MergeAuditSpan } from '@colonnade/audit';
import {
  type CallContext,
  ColonnadeError,
  type ErrorCode,
  type estateRegisterMinion,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  type SentSecret,
  toColonnadeError,
} from '@colonnade/contracts';
import type { EstateLookup } from '@colonnade/merge';
import {
  buildMinionNameFacts,
  buildPillar,
  dropUnreferencedHiddenKeys,
  type PillarenvPolicy,
  toLayeredPillarKeys,
  withPolicies,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import type { BundledSecretDecryptor } from './bundles/open.ts';
import { planAndCompareGrains } from './compare-grains.ts';
import { decryptSecrets, listSecretRecords, type RequestDecryption } from './decrypt-secrets.ts';
import type { EstateCache } from './estate-cache.ts';
import { type CachedView, estimateMergeBytes } from './estate-view.ts';
import { planMergeWithGeneratedValues, type RequestGeneratedValues } from './generated-values.ts';
import { findCurrentAcceptance, findGenerationGate, type ReadMinionState } from './generation-gate.ts';
import type { KmsBreaker } from './kms-breaker.ts';
import { type LookupPlan, planLookup, planPillar } from './lookups/plan.ts';
import { buildSentAhead, type PlannedSecret, planSentAhead } from './lookups/send-ahead.ts';
import { readReferencedGrains } from './read-grains.ts';
import {
  type FetchAcceptedPillar,
  fetchAcceptedPillarKeys,
  type GenerationGate,
} from './serve-generation.ts';
import type { VerifyMasterToken } from './verify-token.ts';

export type MergeRequest = {
  token: string;
  master: string;
  minionId: string;
  pillarenv: string;
  /** If false, an unknown minion gets the pillar of a new minion without being registered. */
  register?: boolean | undefined;
  /** The digest of the inventory that the pillar must follow. */
  inventory?: string | undefined;
  /** See `zBridgeRequest`. */
  grains?: string | undefined;
  /** See `zBridgeRequest`. */
  requireAccepted?: boolean | undefined;
  /** The name of the secret to return instead of the pillar. */
  secret?: string | undefined;
  /** See `zBridgeRequest`. */
  saltenv?: string | undefined;
  /** See `zBridgeRequest`. */
  expectedSecrets?: readonly Lookup[] | undefined;
  /** The names of the secrets to test instead of the pillar. None of them is returned. */
  probeSecrets?: readonly string[] | undefined;
  /** True if no minion is waiting for this pillar. */
  isProbe?: boolean;
  /** When this merger received the request, in milliseconds since the epoch. Used in the audit record. */
  receivedAtMs: number;
};
export type MergeResult = {
  clock: number;
  pillar: { readonly [name: string]: Value };
  /** The names of the values that contain markers for numeric keys, bytes or large integers. */
  marked?: readonly string[];
  /** The minion's collections and their ancestors. */
  collections?: string[];
  /** The generation that the pillar comes from, if the master serves generations. */
  generation?: string;
  /** For a lookup: the secrets that its audit record names. */
  sent?: readonly Lookup[];
};

export type MergeDeps = {
  estate: Pick<EstateCache, 'read'>;
  verifyToken: VerifyMasterToken;
  openFromBundles: BundledSecretDecryptor;
  requestDecryption: RequestDecryption;
  kmsBreaker?: KmsBreaker;
  fetchAcceptedPillar: FetchAcceptedPillar;
  readMinionState: ReadMinionState;
  requestGeneratedValues: RequestGeneratedValues;
  /** Asks pillar-api to register an unknown minion, or just to report which collections it would join. */
  registerMinion: (request: NewMinion, call: CallContext) => Promise<RegistrationReply>;
  policy: PillarenvPolicy;
  beginRecord: (
    request: MergeRequest & { tokenId: string; pid?: string | undefined; sentAhead: readonly SentSecret[] },
  ) => MergeAuditSpan;
  /** Runs within the read of the estate, with the scopes of the request. */
  onPlanned?: (scopes: readonly string[]) => void;
  /** Waits until there is room for a merge of about this size. */
  reserve?: (bytes: number) => Promise<void>;
};

type NewMinion = Pick<MergeRequest, 'token' | 'master' | 'minionId' | 'register'>;
type RegistrationReply = z.output<typeof estateRegisterMinion.response>;
type MergedPlan = Extract<LookupPlan, { kind: 'merged' }> & {
  /** Set if the hooks have not accepted the current pillar, so that it must come from a generation. */
  closedGate: GenerationGate | undefined;
  /** The generation that accepted the current pillar. */
  generation?: string;
  grains: ValueObject | undefined;
  ahead: readonly PlannedSecret[];
};

/**
 * Returns a minion's merged pillar with its secrets decrypted. The pillar is never partial, and is audited before it is
 * returned. crypto-kms audits merges that use bundles. Any other merge is audited here while crypto-kms decrypts its
 * secrets, and a refusal is recorded afterward if decryption fails.
 * @throws ColonnadeError `unauthorized` | `unknown_master` | `unknown_minion` | `forbidden` | `bad_request` |
 * `unavailable` | `kms_unavailable` | `kms_refused` | `bus_unavailable` (not recorded) | `precondition_failed`
 */
export async function handleMerge(
  request: MergeRequest,
  deps: MergeDeps,
  call: CallContext,
): Promise<MergeResult> {
  const { tokenId } = await deps.verifyToken(request.token, request.master);
  const readPlan = () => planOrRegister(request, tokenId, deps, call);
  const { clock, plan } = await planMergeWithGeneratedValues(
    request,
    readPlan,
    deps.requestGeneratedValues,
    call,
  );
  await deps.reserve?.(plan.ahead.reduce((sum, { bytes }) => sum + bytes, estimateMergeBytes(plan.merged)));
  const {
    keys,
    grains,
    collections = plan.collections,
    merged,
    ...served
  } = plan.closedGate
    ? await fetchAcceptedPillarKeys(request, plan.merged, plan.closedGate, deps.fetchAcceptedPillar, call)
    : {
        keys: toLayeredPillarKeys(plan.merged),
        grains: plan.grains,
        collections: undefined,
        merged: plan.merged,
        ...(plan.generation !== undefined && { generation: plan.generation }),
      };
  const requiredKeys = dropUnreferencedHiddenKeys(keys);
  const secrets = [
    ...new Set(listSecretRecords([...requiredKeys, ...plan.ahead.flatMap(({ keys }) => keys)])),
  ];
  const sentAhead = plan.ahead.map(({ secret }) => secret);
  // Don't use bundles when serving from a generation. It may hold secrets that are no longer in the estate, and the
  // audit record must name it. Likewise, a lookup's record must name its secret.
  const isLookup = listRequestedSecrets(request) !== undefined;
  const isBundled = secrets.length > 0 && !plan.closedGate && !isLookup;
  const decryptAndAudit = async () => {
    const bundled = isBundled ? await deps.openFromBundles(secrets, { ...request, clock }, call) : undefined;
    if (bundled !== undefined) return bundled;
    const decrypting = decryptSecrets(secrets, request, deps.requestDecryption, call);
    const recorded = deps
      .beginRecord({ ...request, tokenId, pid: plan.winner?.pid, sentAhead })
      .store({ clock, secrets: secrets.length, ...served });
    // Avoid an unhandled rejection if `decrypting` fails first.
    recorded.catch(() => {});
    const decrypted = await decrypting;
    await recorded;
    return decrypted;
  };
  const breaker = secrets.length > 0 ? deps.kmsBreaker : undefined;
  const plaintexts = await (breaker?.(request.isProbe === true, decryptAndAudit) ?? decryptAndAudit());
  const { pillar, marked } = buildPillar(
    requiredKeys,
    buildMinionNameFacts(request.master, request.minionId),
    plaintexts,
    grains,
  );
  if (request.secret !== undefined) {
    const name = LOOKUP_PILLAR_PREFIX + request.secret;
    const values = [
      { replyKey: name, value: pillar[name] as Value, isMarked: marked.includes(name) },
      ...buildSentAhead(plan.ahead, request, plaintexts),
    ];
    const markedKeys = values.filter(({ isMarked }) => isMarked).map(({ replyKey }) => replyKey);
    return {
      clock,
      pillar: Object.fromEntries(values.map(({ replyKey, value }) => [replyKey, value])),
      ...(markedKeys.length > 0 && { marked: markedKeys }),
      sent: [{ name: request.secret, env: request.saltenv }, ...sentAhead],
    };
  }
  if (isLookup) return { clock, pillar: {} };
  const result = { clock, pillar, collections, ...(marked.length > 0 && { marked }), ...served };
  if (merged === undefined) return result;
  return { ...result, pillar: withPolicies(pillar, merged, plan.envs.includes('base')) };
}

function listRequestedSecrets({ secret, probeSecrets }: MergeRequest): readonly string[] | undefined {
  return secret === undefined ? probeSecrets : [secret];
}

async function planOrRegister(
  request: MergeRequest,
  tokenId: string,
  deps: MergeDeps,
  call: CallContext,
): Promise<{ clock: number; plan: MergedPlan }> {
  const secrets = listRequestedSecrets(request);
  const read = (assumedCollections?: readonly string[]) =>
    deps.estate.read(call, (view) => {
      requireInventory(view, request, tokenId);
      const planOn = (lookup: EstateLookup): LookupPlan =>
        secrets === undefined
          ? planPillar(lookup, { ...request, tokenId }, deps.policy)
          : planLookup(lookup, { ...request, tokenId }, deps.policy, secrets);
      const assumedView = withAssumedMinion(view, request, assumedCollections);
      const plan = planAndCompareGrains(assumedView, request, planOn);
      if (plan.kind !== 'merged') return plan;
      deps.onPlanned?.(plan.scopes);
      if (plan.failure !== undefined) throw plan.failure;
      const gatedView = request.requireAccepted ? assumedView : view;
      // Hooks cannot see the secrets that are looked up, so those are always live.
      const gate =
        secrets === undefined ? findGenerationGate(gatedView, request, plan.scopes, deps.policy) : undefined;
      const ahead = request.secret === undefined ? [] : planSentAhead(view, request, plan.scopes);
      return { ...plan, ahead, closedGate: gate, grains: readReferencedGrains(view, request, plan.merged) };
    });
  let { clock, result } = await read();
  if (result.kind === 'unknown_minion' && result.onUnknownMinion === 'register') {
    const { collections } = await deps.registerMinion(request, call);
    ({ clock, result } = await read(collections));
  }
  if (result.kind !== 'merged')
    throw new ColonnadeError('unknown_minion', 'the minion is not registered with this master');
  const acceptance =
    result.closedGate &&
    (await findCurrentAcceptance(result.closedGate, request, clock, deps.readMinionState));
  // The installer recognizes this message.
  if (request.requireAccepted && result.closedGate && !acceptance)
    throw new ColonnadeError('forbidden', 'the hooks have not accepted its current pillar');
  return {
    clock: clock.tick,
    plan: acceptance ? { ...result, ...acceptance, closedGate: undefined } : result,
  };
}

/** Runs before the plan, which may refuse a request because of memberships that the right inventory would change. */
function requireInventory(
  view: CachedView,
  { master, minionId, inventory }: MergeRequest,
  tokenId: string,
): void {
  if (inventory === undefined || !view.lacksInventory(master, minionId, inventory)) return;
  // The plan refuses a revoked token, which must learn nothing about inventories.
  if (view.master(master)?.tokenIds.includes(tokenId))
    throw new ColonnadeError(
      'precondition_failed',
      'the stored inventory is not the one that the master sent',
    );
}

/** Returns a view in which an unregistered minion appears as a member of the given collections. */
export function withAssumedMinion(
  view: CachedView,
  { master, minionId }: Pick<MergeRequest, 'master' | 'minionId'>,
  assumedCollections: readonly string[] | undefined,
): CachedView {
  if (assumedCollections === undefined) return view;
  return {
    ...view,
    minion(masterId, id) {
      const storedMinion = view.minion(masterId, id);
      if (storedMinion !== undefined || masterId !== master || id !== minionId) return storedMinion;
      // A collection may have been deleted in the meantime.
      const collections = assumedCollections.filter(
        (collectionId) => view.tree().get(collectionId) !== undefined,
      );
      return { master, id, collections, byRule: collections, registeredBy: '', tick: 0 };
    },
  };
}

/**
 * Like `handleMerge`, but retries once from the store if a key is unknown. A rewrap doesn't count as a change to the
 * estate, so cached values can still be encrypted with a retired key.
 */
export async function handleMergeWithRetry(
  request: MergeRequest,
  deps: MergeDeps,
  call: CallContext,
): Promise<MergeResult> {
  try {
    return await handleMerge(request, deps, call);
  } catch (error) {
    if (!isKeyUnknown(error)) throw error;
    const read: MergeDeps['estate']['read'] = (readCall, compute) =>
      deps.estate.read(readCall, compute, { fresh: true });
    return await handleMerge(request, { ...deps, estate: { read } }, call);
  }
}

function isKeyUnknown(error: unknown): boolean {
  return (
    error instanceof ColonnadeError &&
    error.cause instanceof ColonnadeError &&
    error.cause.code === 'kid_unknown'
  );
}

type RegistrationRequest = z.output<typeof estateRegisterMinion.request>;

/** Errors from pillar-api that are passed on to the master unchanged. */
const PASSTHROUGH_CODES: ReadonlySet<ErrorCode> = new Set([
  'unauthorized',
  'forbidden',
  'unknown_master',
  'unknown_minion',
]);

/**
 * Asks pillar-api, the estate's only writer, to register a minion on its first request. With `register: false`,
 * pillar-api only reports which collections the minion would belong to.
 * @throws ColonnadeError `unauthorized` | `unknown_master` | `unknown_minion`, or `unavailable` for everything else
 */
export async function registerMinion(
  { token, master, minionId, register }: NewMinion,
  sendRequest: (request: RegistrationRequest, call: CallContext) => Promise<RegistrationReply>,
  call: CallContext,
): Promise<RegistrationReply> {
  try {
    return await sendRequest(
      { token, master, minion_id: minionId, ...(register === false ? { register } : {}) },
      call,
    );
  } catch (cause) {
    const error = toColonnadeError(cause);
    if (PASSTHROUGH_CODES.has(error.code)) throw error;
    throw new ColonnadeError('unavailable', `the minion could not be registered: ${error.message}`, {
      cause,
    });
  }
}
