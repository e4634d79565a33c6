// Assembles a pillar's ciphertext from the secret fields of other values.
import {
  type CallContext,
  ColonnadeError,
  getSealedPart,
  joinOutline,
  type PillarContext,
  readOutline,
} from '@colonnade/contracts';
import type { DeferredSecretMove, EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { Principal } from '../../auth/authenticate.ts';
import { requirePermission } from '../../auth/rights.ts';
import type { KmsClient } from '../../kms/kms.ts';
import { resealPillar } from '../seal.ts';
import { checkStoredOutlineSize } from './plan.ts';

/** Secret fields to take from a stored value. */
export type SecretFieldSource = { value: Value; ids: readonly string[] };

/**
 * Combines fields that are all encrypted for `context`, which needs no grant.
 * @returns their new `$enc`, or undefined if there are no fields
 * @throws ColonnadeError from crypto-kms
 */
export async function combineSecretFields(
  kms: Pick<KmsClient, 'changeFields'>,
  context: PillarContext,
  sources: readonly SecretFieldSource[],
  call: CallContext,
): Promise<Value | undefined> {
  let also: { enc: Value; ids: string[] } | undefined;
  for (const { value, ids } of sources.filter((source) => source.ids.length > 0)) {
    const keep = { enc: getSealedPart(value), ids: [...ids] };
    const [result] = await kms.changeFields([{ context, keep, also, set: [], generate: [] }], call);
    also = { enc: result?.enc ?? null, ids: [...(also?.ids ?? []), ...ids] };
  }
  return also?.enc;
}

/**
 * Reads the pillars that a move takes its secrets from. The caller needs `secret:reveal` for the whole estate, because
 * the move also stands for every secret reference in the pillar that it writes.
 * @param isAuthorized whether the move has passed the checks of a direct write instead
 * @throws ColonnadeError `forbidden` | `precondition_failed`
 */
export async function readMoveSources(
  store: Pick<EstateStore, 'getPillar'>,
  principal: Principal,
  { sources }: DeferredSecretMove,
  isAuthorized = false,
): Promise<(PillarRecord & SecretFieldSource)[]> {
  if (!isAuthorized) requirePermission(principal.access.estateWide, 'secret:reveal');
  const sourcePillars: (PillarRecord & SecretFieldSource)[] = [];
  for (const { pid, tick, ids } of sources) {
    const pillar = await store.getPillar(pid);
    if (pillar?.tick !== tick) {
      const reason = 'a secret has changed since its move was planned; run "colonnade apply" again';
      throw new ColonnadeError('precondition_failed', reason, { reason: 'outdated' });
    }
    sourcePillars.push({ ...pillar, ids });
  }
  return sourcePillars;
}

/**
 * Completes a value whose secrets come from other pillars, using the caller's grant.
 * @param draft has its final outline, but its `$enc` lacks those secrets
 * @throws the errors of `readMoveSources` and of crypto-kms
 */
export async function moveSecrets(
  { store, kms }: { store: Pick<EstateStore, 'getPillar'>; kms: Pick<KmsClient, 'changeFields' | 'reseal'> },
  { principal, call, isAuthorized }: { principal: Principal; call: CallContext; isAuthorized?: boolean },
  move: DeferredSecretMove,
  draft: Value,
): Promise<Value> {
  const movedFields: SecretFieldSource[] = [];
  for (const source of await readMoveSources(store, principal, move, isAuthorized))
    movedFields.push({ value: await resealPillar(kms, principal, source, move.to, call), ids: source.ids });
  const outline = readOutline(draft);
  if (outline === undefined || movedFields.length === 0) return movedFields[0]?.value ?? draft;
  const draftIds = new Set(outline.sealed.map(({ id }) => id)).difference(
    new Set(movedFields.flatMap(({ ids }) => ids)),
  );
  const enc = await combineSecretFields(
    kms,
    move.to,
    [{ value: draft, ids: [...draftIds] }, ...movedFields],
    call,
  );
  const value = joinOutline(enc ?? draft, outline);
  checkStoredOutlineSize(value);
  return value;
}
