import {
  getLookupName,
  type PillarView,
  parseLookupPillarName,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { requirePermissionOn } from '../auth/rights.ts';
import { annotateAudit } from '../estate/audit-annotations.ts';
import { buildMoveAnnotations } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import { createFieldError } from '../estate/field-error.ts';
import { requireListedEnv } from '../estate/target.ts';
import { type HandlerInput, implement, type Route } from '../http/route.ts';
import type { KmsClient } from '../kms/kms.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import type { RouteDeps } from './deps.ts';
import {
  assertNameNotReserved,
  createPillarHandlers,
  resolveWritableTarget,
  withExistingPillarPath,
} from './pillars.ts';
import { toPillarView } from './views.ts';

/**
 * Renames a pillar or moves it to another target, keeping its pid and history. A secret is re-encrypted for its new
 * location, which needs the permission to reveal it (see docs/security/security.md).
 */
export function relocateRoutes({ estate, kms }: RouteDeps): readonly Route[] {
  const pillars = createPillarHandlers(estate);
  return [
    implement('POST /pillars/:pid/rename', async (input) => {
      const pillar = await pillars.findToChange(input);
      if (input.body.name !== pillar.name) assertNameNotReserved(input.body.name);
      return { body: await relocate(estate, kms, input, pillar, { ...pillar, name: input.body.name }) };
    }),
    implement('POST /pillars/:pid/move', async (input) => {
      const pillar = await pillars.findToChange(input);
      const target = await resolveWritableTarget(estate, input.principal, input.body);
      await requireListedEnv(estate.store, input.body.env);
      return { body: await relocate(estate, kms, input, pillar, { ...target, name: pillar.name }) };
    }),
  ];
}

/** A pillar that is already at the destination gets no new version, so repeating a request changes nothing. */
async function relocate(
  estate: Estate,
  kms: KmsClient,
  { principal, actor, call, body }: HandlerInput<unknown, unknown, { other_values?: string[] | undefined }>,
  pillar: PillarRecord,
  { tgtType, tgtId, pillarenv, name }: PillarAddress,
): Promise<PillarView> {
  const place = { tgtType, tgtId, pillarenv, name };
  if (name === pillar.name && pillarenv === pillar.pillarenv && tgtType === pillar.tgtType)
    return toPillarView(pillar, await estate.incarnation());
  annotateAudit(buildMoveAnnotations(pillar, place));
  const moves = [
    { from: pillar, to: place },
    ...(await planOtherMoves(estate, pillar, place, body.other_values)),
  ];
  const mutations = [];
  for (const { from, to } of moves) {
    if (from !== pillar) await requirePermissionOn(principal, 'pillar:write', from);
    await requirePermissionOn(principal, 'pillar:write', to);
    const value = await relocateValue(kms, principal, from, to, call);
    mutations.push({ kind: 'pillar.move', pid: from.pid, expectTick: from.tick, place: to, value } as const);
  }
  const { clock, atMs } = await estate
    .submit({ door: 'pillar', actor, mutations, known: moves.map(({ from }) => from) })
    .catch(async (error) => {
      for (const { to } of moves) {
        const described = await withExistingPillarPath(estate, to, error);
        if (described !== error) throw described;
      }
      throw error;
    });
  const value = mutations[0]?.value ?? null;
  const metadata = { updatedBy: principal.sub, updatedAtMs: atMs, tick: clock.tick };
  return toPillarView({ ...pillar, ...place, value, ...metadata }, clock.incarnation);
}

/**
 * Finds where a lookup secret's other values go. Each keeps its environment.
 * @throws ColonnadeError `unprocessable`, which doesn't say whether a pid exists
 */
async function planOtherMoves(
  { store }: Estate,
  pillar: PillarRecord,
  place: PillarAddress,
  pids: readonly string[] = [],
): Promise<{ from: PillarRecord; to: PillarAddress }[]> {
  if (pids.length === 0) return [];
  const before = parseLookupPillarName(pillar.name);
  const after = parseLookupPillarName(place.name);
  if (before === undefined || after === undefined || before.env !== after.env)
    throw createFieldError('other_values', 'is only for a lookup secret that keeps its environment');
  const moves = [];
  for (const pid of new Set(pids)) {
    const from = pid === pillar.pid ? undefined : await store.getPillar(pid);
    if (from?.pillarenv !== pillar.pillarenv || getLookupName(from.name) !== before.name)
      throw createFieldError('other_values', 'must list other values of this secret in the same scope');
    const name = toLookupPillarName({ ...parseLookupPillarName(from.name), name: after.name });
    moves.push({ from, to: { ...place, name } });
  }
  return moves;
}
