import { type Auditor, beginMergeAuditSpan } from '@colonnade/audit';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type Endpoint,
  kmsBundleSecrets,
  kmsReleaseBundleKeys,
  masterTokenSubject,
  toColonnadeError,
} from '@colonnade/contracts';
import { openValue } from '@colonnade/keyring';
import { withSpan } from '@colonnade/service-kit/spans';
import type { z } from 'zod';
import { ANONYMOUS_USER, toFailureOutcome } from './audit-trail.ts';
import { checkBatchBytes, type ItemResult, processEachItem } from './batch.ts';
import { deriveBundleKey, sealBundle } from './bundles.ts';
import { assertScopeAllowedForMinion, buildAad } from './context.ts';
import { enforceMasterRateLimit, type MergerDecryptDeps } from './decrypt-routes.ts';

type Deps = MergerDecryptDeps & { auditor: Auditor };
type ReleaseRequest = z.output<typeof kmsReleaseBundleKeys.request>;
type Merge = ReleaseRequest['merges'][number];

/** Routes for pillar-merger, which fetches a bundle once and then asks for its key on every merge. */
export function bundleRoutes(deps: Deps): BusRoute[] {
  return [
    createBusRoute(kmsBundleSecrets, (request, call) => createBundle(request, deps, call)),
    createBusRoute(kmsReleaseBundleKeys, (request, call) => releaseKeys(request, deps, call)),
  ];
}

async function createBundle(
  { token, master, minion_id, items }: z.output<typeof kmsBundleSecrets.request>,
  deps: Deps,
  call: CallContext,
) {
  try {
    await deps.tokens.verify(token, master);
    checkBatchBytes(items);
    // Use a separate rate limit for bundles, or the first merge would be counted twice.
    enforceMasterRateLimit(deps.rateLimiter, `bundles of ${master}`, items.length);
    const decrypted = await processEachItem(items, call, ({ context, enc }) => {
      assertScopeAllowedForMinion(context, master, minion_id);
      return openValue(deps.keys, buildAad(context), enc);
    });
    deps.telemetry.itemsProcessed('bundle.merger', decrypted);
    const values = decrypted.map((item) => {
      if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
      return item.result;
    });
    return sealBundle(deps.keys, items, values);
  } catch (error) {
    throw await recordRefusal(error, { endpoint: kmsBundleSecrets, call, master, minion_id }, deps);
  }
}

async function releaseKeys(
  request: ReleaseRequest,
  deps: Deps,
  call: CallContext,
): Promise<z.output<typeof kmsReleaseBundleKeys.response>> {
  const verified = await Promise.allSettled(
    request.askers.map(({ token, master }) => deps.tokens.verify(token, master)),
  );
  const derivedKeys: string[] = [];
  const keys = request.bundles.map((): string | null => null);
  const release = async (merge: Merge): Promise<ItemResult<null>> => {
    const { minion_id, pillarenv, clock } = merge;
    const { master } = requireItem(request.askers, merge.asker);
    const check = requireItem(verified, merge.asker);
    let secrets = 0;
    try {
      if (check.status === 'rejected') throw check.reason;
      for (const position of merge.bundles) {
        const label = requireItem(request.bundles, position);
        assertScopeAllowedForMinion(label, master, minion_id);
        derivedKeys[position] ??= deriveBundleKey(deps.keys, label).toString('base64');
        secrets += label.secrets;
      }
      enforceMasterRateLimit(deps.rateLimiter, master, secrets);
    } catch (error) {
      const { code, message } = await recordRefusal(
        error,
        { endpoint: kmsReleaseBundleKeys, call, master, minion_id },
        deps,
      );
      return { ok: false, error: { code, message } };
    }
    await beginMergeAuditSpan(deps.auditor, {
      master,
      minionId: minion_id,
      pillarenv,
      tokenId: check.value.jti,
    }).store({
      clock,
      secrets,
    });
    for (const position of merge.bundles) keys[position] = requireItem(derivedKeys, position);
    return { ok: true, result: null };
  };
  const merges = await Promise.all(
    request.merges.map((merge) =>
      withSpan('release keys', { kind: 'server', traceparent: merge.traceparent }, () => release(merge)),
    ),
  );
  deps.telemetry.itemsProcessed('release.merger', merges);
  return { merges, keys };
}

function requireItem<T>(list: readonly T[], position: number): T {
  const item = list[position];
  if (item === undefined)
    throw new ColonnadeError('bad_request', 'a merge refers to an index that is out of range');
  return item;
}

/**
 * Records a refusal and returns it.
 * @throws ColonnadeError `bus_unavailable`
 */
async function recordRefusal(
  cause: unknown,
  {
    endpoint,
    call,
    master,
    minion_id,
  }: { endpoint: Endpoint; call: CallContext; master: string; minion_id: string },
  { trail }: Deps,
): Promise<ColonnadeError> {
  const error = toColonnadeError(cause);
  const user =
    error.code === 'unauthorized'
      ? ANONYMOUS_USER
      : { username: masterTokenSubject(master), groups: ['colonnade:masters'] };
  const objectRef = { resource: 'minions', namespace: master, name: minion_id };
  await trail
    .begin({ verb: 'open', endpoint, call, user, caller: 'pillar-merger', objectRef })
    .completeBatched(toFailureOutcome(error));
  return error;
}
