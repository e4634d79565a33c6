import type { PillarView } from '@colonnade/contracts';
import type { PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { requirePermissionOn } from '../auth/rights.ts';
import { annotateAudit } from '../estate/audit-annotations.ts';
import { buildMoveAnnotations } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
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
  { principal, actor, call }: Pick<HandlerInput<unknown, unknown, unknown>, 'principal' | 'actor' | 'call'>,
  pillar: PillarRecord,
  { tgtType, tgtId, pillarenv, name }: PillarAddress,
): Promise<PillarView> {
  const { pid, tick: expectTick } = pillar;
  const place = { tgtType, tgtId, pillarenv, name };
  if (name === pillar.name && pillarenv === pillar.pillarenv && tgtType === pillar.tgtType)
    return toPillarView(pillar, await estate.incarnation());
  annotateAudit(buildMoveAnnotations(pillar, place));
  await requirePermissionOn(principal, 'pillar:write', place);
  const value = await relocateValue(kms, principal, pillar, place, call);
  const { clock, atMs } = await estate
    .submit({
      door: 'pillar',
      actor,
      mutations: [{ kind: 'pillar.move', pid, expectTick, place, value }],
      known: [pillar],
    })
    .catch(async (error) => {
      throw await withExistingPillarPath(estate, place, error);
    });
  const metadata = { updatedBy: principal.sub, updatedAtMs: atMs, tick: clock.tick };
  return toPillarView({ ...pillar, ...place, value, ...metadata }, clock.incarnation);
}
