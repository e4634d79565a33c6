import { randomUUID } from 'node:crypto';
import { ColonnadeError, LIMITS, type NamedValue, taskTemplateTarget } from '@colonnade/contracts';
import type { EstateStore, Mutation, PillarRecord } from '@colonnade/estate-store';
import { requireOn } from '../auth/rights.ts';
import { everyRow } from '../estate/estate.ts';
import type { Input } from '../http/route.ts';
import type { Kms } from '../kms/kms.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { sealForStore } from '../secrets/seal.ts';

type Caller = Pick<Input<unknown, unknown, unknown>, 'principal' | 'call'>;

/** Returns a user's saved defaults for a template, sorted by name. */
export async function readDefaults(
  store: Pick<EstateStore, 'listPillars'>,
  templateId: string,
  user: string,
): Promise<readonly PillarRecord[]> {
  const { tgtType, tgtId, pillarenv } = taskTemplateTarget(templateId, user);
  const own = { tgtTypes: [tgtType], tgtId, pillarenv };
  const rows = await Array.fromAsync(everyRow((page) => store.listPillars(own, page)));
  return rows.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Builds the mutations that save these values as a user's defaults for a template. A secret is never updated in place,
 * so a default that is currently secret is deleted and recreated.
 * @throws ColonnadeError `forbidden` | `value_invalid` | `unprocessable` (too many) | any crypto-kms error
 */
export async function draftDefaults(
  deps: { store: Pick<EstateStore, 'listPillars'>; kms: Kms },
  asked: Caller,
  templateId: string,
  change: { pillars: readonly NamedValue[]; remove: readonly string[] },
): Promise<Mutation[]> {
  const found = await readDefaults(deps.store, templateId, asked.principal.sub);
  const before = new Map(found.map((pillar) => [pillar.name, pillar]));
  const mutations: Mutation[] = [];
  const drop = ({ pid, tick }: PillarRecord) =>
    mutations.push({ kind: 'pillar.delete', pid, expectTick: tick });
  const target = taskTemplateTarget(templateId, asked.principal.sub);
  for (const name of change.remove) {
    const pillar = before.get(name);
    if (pillar === undefined) continue;
    drop(pillar);
    before.delete(name);
  }
  for (const { name, value, is_secret: isSecret = false } of change.pillars) {
    const context = { ...target, name };
    await requireOn(asked.principal, 'pillar:write', context);
    checkPlainValue(value);
    const kept = isSecret ? await sealForStore(deps.kms, asked, context, value) : value;
    const pillar = before.get(name);
    if (pillar !== undefined && !pillar.isSecret) {
      const { pid, tick: expectTick } = pillar;
      mutations.push({ kind: 'pillar.update', pid, expectTick, value: kept, isSecret });
      continue;
    }
    if (pillar !== undefined) drop(pillar);
    const record = { pid: randomUUID(), ...context, value: kept, isSecret };
    before.set(name, record as unknown as PillarRecord);
    mutations.push({ kind: 'pillar.create', record });
  }
  if (before.size <= LIMITS.pillarsPerTask) return mutations;
  const why = `pillars: a template can have at most ${LIMITS.pillarsPerTask} defaults per user`;
  throw new ColonnadeError('unprocessable', why, { field: 'pillars' });
}

/** Reports a conflict when another request saved defaults after this one read them. */
export function asDefaultsRace(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError)) return thrown;
  if (thrown.code !== 'precondition_failed' && thrown.code !== 'already_exists') return thrown;
  return new ColonnadeError('conflict', 'another request changed the defaults at the same time: try again', {
    cause: thrown,
  });
}
