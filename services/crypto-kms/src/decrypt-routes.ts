import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type DecryptContext,
  kmsDecryptForMerger,
  kmsRevealSecret,
  kmsVerifySuppliedCiphertext,
  masterTokenSubject,
  toColonnadeError,
} from '@colonnade/contracts';
import { type KekProvider, openValue } from '@colonnade/keyring';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import type { z } from 'zod';
import {
  type AuditTrail,
  contextToPillarRef,
  runAudited,
  runAuditedChange,
  toFailureOutcome,
  verifyWithAudit,
} from './audit-trail.ts';
import { buildOutcomeAnnotations, checkBatchBytes, type ItemResult, processEachItem } from './batch.ts';
import { assertScopeAllowedForMinion, buildAad, checkOpenContext } from './context.ts';
import type { GrantGuard } from './grants.ts';
import type { MasterTokenService } from './master-tokens.ts';
import { pickSecretFields } from './secret-fields.ts';
import type { Telemetry } from './telemetry.ts';
import type { ServiceReaderRegistry } from './workloads/service-readers.ts';

type Request = z.output<typeof kmsDecryptForMerger.request>;
type Response = z.output<typeof kmsDecryptForMerger.response>;

export type MergerDecryptDeps = {
  keys: KekProvider;
  tokens: MasterTokenService;
  rateLimiter: RateLimiter;
  trail: AuditTrail;
  telemetry: Telemetry;
};

/** Decrypts the secrets for one merge, authorized by the token of the requesting master. */
export function createMergerDecryptHandler(deps: MergerDecryptDeps) {
  const { keys, tokens, rateLimiter, trail, telemetry } = deps;
  const begin = (
    user: { username: string; groups: readonly string[] },
    request: Request,
    call: CallContext,
  ) =>
    trail.begin({
      verb: 'open',
      endpoint: kmsDecryptForMerger,
      call,
      user,
      caller: 'pillar-merger',
      objectRef: { resource: 'minions', namespace: request.master, name: request.minion_id },
    });

  return async (request: Request, call: CallContext): Promise<Response> => {
    const { master, minion_id } = request;
    await verifyWithAudit(
      (user) => begin(user, request, call),
      () => tokens.verify(request.token, master),
    );
    const span = begin(
      { username: masterTokenSubject(master), groups: ['colonnade:masters'] },
      request,
      call,
    );
    let items: ItemResult<Value>[];
    try {
      checkBatchBytes(request.items);
      enforceMasterRateLimit(rateLimiter, master, request.items.length);
      items = await processEachItem(request.items, call, ({ context, enc }) => {
        assertScopeAllowedForMinion(context, master, minion_id);
        return openValue(keys, buildAad(context), enc);
      });
    } catch (error) {
      await span.complete(toFailureOutcome(toColonnadeError(error)));
      throw error;
    }
    telemetry.itemsProcessed('open.merger', items);
    const outcome = {
      code: 200,
      annotations: { ...buildOutcomeAnnotations(items), ...buildRefusalAnnotations(request, items) },
    };
    if (items.some((item) => !item.ok && item.error.code === 'kms_refused'))
      await span.complete({ ...outcome, code: 403, reason: 'kms_refused' });
    else await trail.completeLater(span, outcome, call);
    return { items };
  };
}

/**
 * Counts secrets against a master's rate limit.
 * @throws ColonnadeError `rate_limited`
 */
export function enforceMasterRateLimit(rateLimiter: RateLimiter, master: string, secrets: number): void {
  if (!rateLimiter.take(master, secrets).allowed) {
    throw new ColonnadeError('rate_limited', 'the master has exceeded its rate limit for items per second');
  }
}

/** Lists the first few refused scopes, so that the audit record shows what was attempted. */
function buildRefusalAnnotations(
  request: Request,
  items: readonly ItemResult<Value>[],
): Record<string, string> {
  const scopes = request.items.flatMap(({ context }, index) => {
    const item = items[index];
    return item !== undefined && !item.ok && item.error.code === 'kms_refused'
      ? [buildAad(context).slice(0, 512)]
      : [];
  });
  return Object.fromEntries(
    scopes.slice(0, 5).map((scope, index) => [`colonnade/refused-${index}`, scope.toWellFormed()]),
  );
}

/** Routes that reveal or verify one encrypted value. Each needs a grant for that exact value and context. */
export function revealAndVerifyRoutes(
  keys: KekProvider,
  guard: GrantGuard,
  serviceReaders: ServiceReaderRegistry,
): BusRoute[] {
  const open = async ({ context, enc }: { context: DecryptContext; enc: Value }) => {
    checkOpenContext(context);
    return openValue(keys, buildAad(context), enc);
  };
  const buildGuardTarget = ({ context }: { context: DecryptContext }) => ({
    reveals: [context],
    objectRef: contextToPillarRef(context),
  });
  return [
    createBusRoute(kmsRevealSecret, async (message, call) => {
      const guarded = { endpoint: kmsRevealSecret, message, call, ...buildGuardTarget(message) };
      const { fields } = message;
      const reveal = async () =>
        fields === undefined ? open(message) : pickSecretFields(await open(message), fields);
      return { value: await guard(guarded, runAudited, reveal) };
    }),
    createBusRoute(kmsVerifySuppliedCiphertext, async (message, call) => {
      if ('service' in message) {
        const { service, collections } = message;
        const request = {
          endpoint: kmsVerifySuppliedCiphertext,
          message,
          call,
          verb: 'give',
          reveals: [{ tgt_type: 'collection' as const }],
          objectRef: { resource: 'services', name: service, subresource: 'collections' },
        };
        await guard(request, runAuditedChange, () => serviceReaders.addCollections(service, collections));
        return {};
      }
      const guarded = {
        endpoint: kmsVerifySuppliedCiphertext,
        message,
        call,
        verb: 'verify',
        ...buildGuardTarget(message),
      };
      await guard(guarded, runAudited, () => open(message));
      return {};
    }),
  ];
}
