import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type ExplainResponse,
  LIMITS,
  mergerExplain,
  SECRET_MASK,
  type zScopeRestore,
} from '@colonnade/contracts';
import { type EstateStore, RANKED_SINCE_KEY, type VersionMetadata } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';
import { applyLookupEnv, describeLookupValues } from './lookup-values.ts';
import { explainMergedKeys } from './merged-keys.ts';
import { explainOutlines } from './outlines.ts';
import { readPastMemberships } from './past-memberships.ts';
import { openPastView } from './past-view.ts';
import type { FindPillar, ResolvedPreviewChange } from './preview-changes.ts';
import type { ExplainGuard } from './team-guard.ts';
import { listUnreadableNames, maskExplanation } from './team-mask.ts';
import { predictOmittedLookups } from './unused-lookups.ts';

type ExplainRequest = z.output<typeof mergerExplain.request>;
type Key = ExplainResponse['keys'][number];
type Deps = {
  store: Pick<
    EstateStore,
    | 'findPillar'
    | 'findScopeChange'
    | 'listScopePids'
    | 'readScopePage'
    | 'getInventory'
    | 'getMaster'
    | 'getSecretUses'
    | 'getVersion'
    | 'getPillar'
    | 'snapshot'
    | 'listVersions'
  >;
  bus: Pick<Bus, 'request'>;
  call: CallContext;
  /** Set for a team. */
  guard?: ExplainGuard | undefined;
  /** The Salt environment of the file whose lookups to show. Default: `base`. */
  lookupEnv?: string;
  /** Set if the caller passes the result to `omitUnusedLookups`: the secrets that it wants in any case. */
  wantedLookups?: readonly string[] | undefined;
};
/** Resolves a preview's changes against the pillars as they were at the moment being explained. */
type ResolveChanges = (find: FindPillar) => Promise<readonly ResolvedPreviewChange[]>;

/** The number of versions to read concurrently. */
const READ_CONCURRENCY = 20;

/**
 * Asks a merger for an explanation that includes unsaved changes. Their values are not sent, because the merger needs
 * only targets and names. Secrets are masked, even for the caller who sent them.
 * @throws ColonnadeError from the merger or `resolveChanges`, or `unprocessable` (too large)
 */
export async function explainCurrentPillar(
  deps: Deps,
  request: ExplainRequest,
  resolveChanges: ResolveChanges,
): Promise<ExplainResponse> {
  const { store } = deps;
  const changes = await resolveChanges((...address) => store.findPillar(...address));
  const explanation = await fetchExplanation(deps, { ...request, ...withoutValues(changes) });
  await deps.guard?.requireMerge(explanation);
  const keys = explanation.keys.map((key) => toDisplayKey(key, key.value, changes, request));
  return await withMerges(deps, { ...explanation, keys }, changes, request);
}

/**
 * Lists a minion's current scopes, without the cost of reading and resolving their pillars.
 * @throws ColonnadeError see explainCurrentPillar
 */
export async function listCurrentScopes(deps: Deps, request: ExplainRequest): Promise<readonly string[]> {
  const merge = await fetchExplanation(deps, { ...request, omit_values: true, used_lookups: [] });
  await deps.guard?.requireMerge(merge);
  return merge.scopes;
}

/**
 * Like explainCurrentPillar, but uses the pillars, memberships and collections from an earlier clock or time, and sends the
 * merger those scopes. Tasks have no history.
 * @throws ColonnadeError see explainCurrentPillar and openPastView
 */
export async function explainPastPillar(
  deps: Deps & { store: Pick<EstateStore, 'readStates' | 'readMetadata'> },
  currentRequest: ExplainRequest,
  resolveChanges: ResolveChanges,
  at: z.output<typeof zScopeRestore>['at'],
): Promise<ExplainResponse> {
  const placement = await readPastMemberships(deps.store, currentRequest, at);
  const former = placement.memberships;
  const request = former === undefined ? currentRequest : { ...currentRequest, former };
  const merge = await fetchExplanation(deps, { ...request, omit_values: true });
  const { scopes } = merge;
  const past = await openPastView(deps.store, at, scopes, placement.nextChanges);
  const gaps = placement.listGaps(past.tick);
  const marksByScope = new Map<string, readonly VersionMetadata[]>();
  for (const scope of scopes) marksByScope.set(scope, await past.readScope(scope));
  await deps.guard?.requireMerge(merge, past.tick);
  await deps.guard?.requireVersions([...marksByScope.values()].flat());
  const changes = await resolveChanges(async (tgtType, tgtId, name, pillarenv) => {
    const marks = await past.readScope(pillarenv);
    await deps.guard?.requireVersions(marks);
    return marks.find((mark) => mark.tgtType === tgtType && mark.tgtId === tgtId && mark.name === name);
  });
  const explanation = await fetchExplanation(deps, {
    ...request,
    ...withoutValues(changes),
    ...(past.tick < Number((await deps.store.readMetadata(RANKED_SINCE_KEY)) ?? 0) && {
      before_migration: true,
    }),
    past: [...marksByScope].map(([pillarenv, marks]) => ({ pillarenv, pillars: marks.map(withoutVersion) })),
  });
  const marks = new Map([...marksByScope.values()].flat().map((mark) => [mark.pid, mark]));
  const values =
    request.omit_values === true ? new Map() : await readValues(deps.store, explanation.keys, marks);
  const withVersion = (origin: Key['winner']): Key['winner'] => {
    const mark = origin.change === undefined ? marks.get(origin.pid ?? '') : undefined;
    return mark === undefined ? origin : { ...origin, version: mark.tick };
  };
  const keys = explanation.keys.map((key): Key => {
    const winner = withVersion(key.winner);
    const isPurged = winner.version !== undefined && marks.get(winner.pid ?? '')?.purged === true;
    const maskedKey = toDisplayKey(key, values.get(winner.pid ?? '') ?? null, changes, request);
    return {
      ...maskedKey,
      ...(isPurged ? { purged: true } : {}),
      winner,
      overrode: key.overrode.map(withVersion),
    };
  });
  return await withMerges(deps, { ...explanation, at: past.tick, gaps, keys }, changes, request);
}

async function withMerges(
  { store, guard, lookupEnv: env = BASE_ENV, wantedLookups }: Deps,
  stored: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
  request: ExplainRequest,
) {
  const omitValues = request.omit_values === true;
  const masterEnvs =
    env === BASE_ENV ? [] : (request.former?.envs ?? (await store.getMaster(request.master))?.envs);
  const context = { env, masterEnvs: masterEnvs ?? [] };
  try {
    const { explanation, failures } = await applyLookupEnv(store, stored, changes, context, omitValues);
    const merged = await explainOutlines(
      store,
      await explainMergedKeys(store, explanation, changes, omitValues),
      changes,
      omitValues,
      async (layered) => {
        // A team's mask decides how many secrets are left, and so whether they are listed.
        if (guard) return listUnreadableNames(explanation, guard);
        return wantedLookups
          ? await predictOmittedLookups(store, explanation, layered, wantedLookups)
          : new Set();
      },
    );
    const masked = guard ? await maskExplanation(store, merged, changes, guard) : merged;
    return describeLookupValues(masked, failures, context);
  } catch (error) {
    throw explainTooLarge(error, request);
  }
}

async function fetchExplanation({ bus, call }: Deps, request: ExplainRequest): Promise<ExplainResponse> {
  const { omitted_lookups: omitted, ...explanation } = await bus
    .request(mergerExplain, request, call)
    .catch((error) => {
      throw explainTooLarge(error, request);
    });
  return omitted ? { ...explanation, lookups: { env: BASE_ENV, failing: [], omitted } } : explanation;
}

function withoutValues(changes: readonly ResolvedPreviewChange[]): Pick<ExplainRequest, 'changes'> {
  return changes.length === 0
    ? {}
    : { changes: changes.map(({ value: _, outline: __, ...change }) => change) };
}

function withoutVersion({ pid, tgtType, tgtId, name, isSecret }: VersionMetadata) {
  return { pid, tgt_type: tgtType, tgt_id: tgtId, name, is_secret: isSecret };
}

/** Reads the values of the winning pillars, except secrets, keyed by pid. */
async function readValues(
  store: Deps['store'],
  keys: readonly Key[],
  marks: ReadonlyMap<string, VersionMetadata>,
): Promise<Map<string, Value>> {
  const marksToRead = keys.flatMap(({ winner }) => {
    const mark = winner.change === undefined ? marks.get(winner.pid ?? '') : undefined;
    return mark === undefined || mark.isSecret || mark.purged ? [] : [mark];
  });
  const values = new Map<string, Value>();
  let remainingBytes: number = LIMITS.natsPayloadBytes;
  for (let offset = 0; offset < marksToRead.length; offset += READ_CONCURRENCY) {
    const batch = marksToRead.slice(offset, offset + READ_CONCURRENCY);
    const versions = await Promise.all(batch.map(({ pid, tick }) => store.getVersion(pid, tick)));
    for (const version of versions) {
      if (version === undefined || version.purged) {
        throw new ColonnadeError(
          'conflict',
          'the history was purged or trimmed during this request: try again',
        );
      }
      remainingBytes -= toCanonicalBytes(version.value).length;
      values.set(version.pid, version.value);
    }
    if (remainingBytes < 0)
      throw explainTooLarge(new ColonnadeError('too_large', 'the values of the past'), {});
  }
  return values;
}

/** Masks secrets again, so that a bug in the merger cannot make this API reveal them. */
function toDisplayKey(
  key: Key,
  stored: Value,
  changes: readonly ResolvedPreviewChange[],
  request: ExplainRequest,
): Key {
  const { change } = key.winner;
  const unsaved = change === undefined ? undefined : changes[change];
  if (request.omit_values === true) return { ...key, value: null };
  if (key.is_secret || unsaved?.is_secret === true) return { ...key, value: SECRET_MASK };
  return { ...key, value: unsaved === undefined ? stored : (unsaved.value ?? null) };
}

/**
 * Explains the error when a merged pillar exceeds the bus's message limit. The status is not 413, because the request
 * itself is not too large.
 */
function explainTooLarge(
  error: unknown,
  { past, omit_values }: Pick<ExplainRequest, 'past' | 'omit_values'>,
): unknown {
  if (!(error instanceof ColonnadeError) || error.code !== 'too_large' || error.reason === 'over_max_payload')
    return error;
  const limit = `${LIMITS.natsPayloadBytes / 1024 / 1024} MiB`;
  const envHint = 'for some of its environments with pillarenv';
  const problem = `the explanation of this minion's pillar is over ${limit}`;
  const toError = (field: string, reason: string) =>
    new ColonnadeError('unprocessable', `${field}: ${reason}`, { field, cause: error });
  if (past !== undefined) return toError('at', `${problem}: ask ${envHint}`);
  if (omit_values === true)
    return toError(
      'pillarenv',
      `${problem} even without values (${error.message}): ask ${envHint}, or list the pillars`,
    );
  return toError(
    'values',
    `${problem}: ask with values=omit, or ${envHint}, and fetch large values separately by pid`,
  );
}
