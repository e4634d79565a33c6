import { randomUUID } from 'node:crypto';
import { ColonnadeError, LIMITS, type NamedPillarValue, taskTemplateTarget } from '@colonnade/contracts';
import type { EstateStore, Mutation, PillarRecord } from '@colonnade/estate-store';
import { requirePermissionOn } from '../auth/rights.ts';
import { iterateRows } from '../estate/estate.ts';
import type { HandlerInput } from '../http/route.ts';
import type { KmsClient } from '../kms/kms.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { sealForStore } from '../secrets/seal.ts';

type Caller = Pick<HandlerInput<unknown, unknown, unknown>, 'principal' | 'call'>;

/** Returns a user's saved defaults for a template, sorted by name. */
export async function readTemplateDefaults(
  store: Pick<EstateStore, 'listPillars'>,
  templateId: string,
  user: string,
): Promise<readonly PillarRecord[]> {
  const { tgtType, tgtId, pillarenv } = taskTemplateTarget(templateId, user);
  const filter = { tgtTypes: [tgtType], tgtId, pillarenv };
  const rows = await Array.fromAsync(iterateRows((page) => store.listPillars(filter, page)));
  return rows.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Builds the mutations that save these values as a user's defaults for a template. A secret is never updated in place,
 * so a default that is currently secret is deleted and recreated.
 * @throws ColonnadeError `forbidden` | `conflict` | `value_invalid` | `unprocessable` (too many) | any crypto-kms error
 */
export async function draftTemplateDefaults(
  deps: { store: Pick<EstateStore, 'listPillars'>; kms: KmsClient },
  caller: Caller,
  templateId: string,
  change: { pillars: readonly NamedPillarValue[]; remove: readonly string[] },
): Promise<Mutation[]> {
  const savedDefaults = await readTemplateDefaults(deps.store, templateId, caller.principal.sub);
  const defaultsByName = new Map(savedDefaults.map((pillar) => [pillar.name, pillar]));
  const mutations: Mutation[] = [];
  const drop = ({ pid, tick }: PillarRecord) =>
    mutations.push({ kind: 'pillar.delete', pid, expectTick: tick });
  const target = taskTemplateTarget(templateId, caller.principal.sub);
  for (const name of change.remove) {
    const pillar = defaultsByName.get(name);
    if (pillar === undefined) continue;
    drop(pillar);
    defaultsByName.delete(name);
  }
  for (const { name, value, is_secret: isSecret = false } of change.pillars) {
    const context = { ...target, name };
    await requirePermissionOn(caller.principal, 'pillar:write', context);
    checkPlainValue(value);
    const storedValue = isSecret ? await sealForStore(deps.kms, caller, context, value) : value;
    const pillar = defaultsByName.get(name);
    if (pillar?.isSecret && !isSecret)
      throw new ColonnadeError(
        'conflict',
        `pillars: your default ${name} is secret. To keep it secret, set is_secret to true, or use --secrets. To make it plain, remove it first`,
        { field: 'pillars' },
      );
    if (pillar !== undefined && !pillar.isSecret) {
      const { pid, tick: expectTick } = pillar;
      mutations.push({ kind: 'pillar.update', pid, expectTick, value: storedValue, isSecret });
      continue;
    }
    if (pillar !== undefined) drop(pillar);
    const record = { pid: randomUUID(), ...context, value: storedValue, isSecret };
    defaultsByName.set(name, record as unknown as PillarRecord);
    mutations.push({ kind: 'pillar.create', record });
  }
  if (defaultsByName.size <= LIMITS.pillarsPerTask) return mutations;
  const reason = `pillars: a template can have at most ${LIMITS.pillarsPerTask} defaults per user`;
  throw new ColonnadeError('unprocessable', reason, { field: 'pillars' });
}

/** Reports a conflict when another request saved defaults after this one read them. */
export function toDefaultsConflictError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError)) return error;
  if (error.code !== 'precondition_failed' && error.code !== 'already_exists') return error;
  return new ColonnadeError('conflict', 'another request changed the defaults at the same time: try again', {
    cause: error,
  });
}
