// Names the permissions that an apply will need. A person's plan doesn't fail without them, because someone else may
// apply it.
import {
  type ColonnadeError,
  detailsOf,
  isSaltControlName,
  type Permission,
  type PlanOutcome,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { pillarAfter } from '../effects/mutated.ts';
import type { PillarChange } from '../estate/pipeline-types.ts';
import { type PlaceParts, requirePlaces } from '../pipeline/checks/places.ts';
import type { Difference } from './comparison.ts';
import { nameSecret } from './origins.ts';
import { asEditor } from './rights.ts';

type Need = NonNullable<PlanOutcome['needs']>[number];

const MOST_NEEDS = 20;

/**
 * Lists the permissions beyond an editor's, and any that `applier` lacks.
 * @param applier the caller, with the permissions that their own apply would have
 */
export async function findNeeds(
  parts: PlaceParts,
  applier: Principal,
  differences: readonly Difference[],
): Promise<Need[]> {
  const needs: Need[] = [];
  const add = (permission: Permission, isMissing: boolean, why: string) => {
    const advice = isMissing ? ' You do not have it, so someone else must apply these files.' : '';
    needs.push({ permission, missing: isMissing, detail: `${why}.${advice}` });
  };
  const lacks = (permission: Permission) => !applier.access.whole.has(permission);
  if (differences.length > 0 && lacks('pillar:write'))
    add('pillar:write', true, 'An apply needs the permission pillar:write for the whole estate');
  const moves = differences.flatMap(({ assembly }) => assembly?.move ?? []);
  if (moves.length > 0) needs.push(needOfMoves(moves.some(({ waits }) => waits)));

  const editor = asEditor(applier);
  for (const { scope, pillar, stored, planned, assembly } of differences) {
    if (pillar === undefined || needs.length >= MOST_NEEDS) continue;
    const where = nameSecret({ scope, name: pillar.name }, []);
    if ([pillar, stored ?? pillar].some(({ name }) => isSaltControlName(name))) {
      const permission = 'pillar:salt-control';
      add(permission, lacks(permission), `${where} controls Salt, so it needs the permission ${permission}`);
    }
    if (!planned.isSecret && !stored?.isSecret) continue;
    const change = { before: stored, after: pillarAfter(planned.change as Mutation, stored) };
    const refusal = assembly?.move ? undefined : await findRefusal(parts, editor, change);
    if (refusal === undefined) continue;
    add(
      'secret:reveal',
      (await findRefusal(parts, applier, change)) !== undefined,
      `${where}: ${refusal.message}`,
    );
  }
  return needs;
}

function needOfMoves(waits: boolean): Need {
  const advice = waits
    ? ' Your apply will become a proposal (exit code 9), which a person with that permission must apply.'
    : '';
  const detail = `Moving a secret needs the permission secret:reveal for the whole estate.${advice}`;
  return { permission: 'secret:reveal', missing: waits, detail };
}

async function findRefusal(parts: PlaceParts, principal: Principal, change: PillarChange) {
  try {
    await requirePlaces(parts, principal, change);
    return undefined;
  } catch (thrown) {
    if (detailsOf(thrown, 'needs_right') === undefined) throw thrown;
    return thrown as ColonnadeError;
  }
}
