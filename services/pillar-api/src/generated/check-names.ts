import { allowedNames, ColonnadeError, minionTarget, startCall } from '@colonnade/contracts';
import type { EstateStore, Mutation, PillarRecord } from '@colonnade/estate-store';
import { canonicalText } from '@colonnade/value';
import { recipeOf, showPath } from '@colonnade/value/outline';
import { everyRow } from '../estate/estate.ts';
import { isForced } from '../estate/force.ts';
import type { Kms } from '../kms/kms.ts';
import { readerOfReach } from '../minions/reach.ts';
import { recipeAt } from '../secrets/outlines/made.ts';
import { type Source, sourcesIn } from './slots.ts';

const LIST_BUDGET_MS = 5000;

/**
 * Refuses a certificate for each minion that its CA would not sign for one of them. That minion would get no pillar.
 * @throws ColonnadeError `conflict` | of crypto-kms
 */
export async function checkCertificateNames(
  { store, kms }: { store: EstateStore; kms: Pick<Kms, 'listAuthorities'> },
  mutations: readonly Mutation[],
): Promise<void> {
  // A minion that is moved takes its pillars along.
  if (isForced() || mutations.some(({ kind }) => kind === 'minion.delete')) return;
  for (const mutation of mutations) {
    for (const { pillar, path, recipe } of await newCertificatesOf(store, mutation)) {
      if (recipe.type !== 'certificate') continue;
      const ca = (await kms.listAuthorities(startCall(LIST_BUDGET_MS))).find(
        ({ name }) => name === recipe.ca,
      );
      if (ca === undefined) continue;
      for await (const { minion } of everyRow(await readerOfReach(store, pillar))) {
        try {
          const place = minionTarget(minion.id, minion.master);
          allowedNames(ca, (recipeAt(recipe, place) as typeof recipe).names, place);
        } catch (thrown) {
          if (!(thrown instanceof ColonnadeError)) throw thrown;
          const what = `${minion.master}/${minion.id} would get no pillar: ${showPath(path, pillar.name)}: ${thrown.message}`;
          throw new ColonnadeError(
            'conflict',
            `${what}. Nothing was written. To write anyway, add --force (?force=true)`,
            { reason: 'breaks_certificates', details: { summary: `${what}. Nothing was written` } },
          );
        }
      }
    }
  }
}

/** The recipes of certificates for each minion that a mutation adds, changes or brings to another scope. */
async function newCertificatesOf(
  store: Pick<EstateStore, 'getPillar'>,
  mutation: Mutation,
): Promise<Source[]> {
  const written = writtenBy(mutation);
  if (written === undefined || certificatesIn(written).length === 0) return [];
  const before = await store.getPillar(written.pid);
  const known = before === undefined ? [] : certificatesIn(before).map(keyOf);
  return certificatesIn({ ...before, ...written }).filter((source) => !known.includes(keyOf(source)));
}

type Written = Partial<PillarRecord> & Pick<PillarRecord, 'pid' | 'value'>;

function writtenBy(mutation: Mutation): Written | undefined {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore') return mutation.record;
  if (mutation.kind === 'pillar.update') return { pid: mutation.pid, value: mutation.value };
  return mutation.kind === 'pillar.move'
    ? { pid: mutation.pid, value: mutation.value, ...mutation.place }
    : undefined;
}

function certificatesIn(pillar: Written): Source[] {
  const sources = sourcesIn({ ...pillar, isSecret: true } as PillarRecord);
  return sources.filter(({ recipe }) => recipe.type === 'certificate' && recipe.per === 'minion');
}

function keyOf({ pillar, marker }: Source): string {
  return canonicalText([pillar.pillarenv, recipeOf(marker)]);
}
