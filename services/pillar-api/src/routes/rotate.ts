import {
  ColonnadeError,
  getLookupName,
  joinOutline,
  minionTarget,
  type Outline,
  readOutline,
} from '@colonnade/contracts';
import type { Mutation, PillarRecord } from '@colonnade/estate-store';
import { describeFieldPath, findField, getGeneratedPillarName, mapMarkers } from '@colonnade/value/outline';
import type { Principal } from '../auth/authenticate.ts';
import { authorizeScopesOrTeams, requirePermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { createFieldError } from '../estate/field-error.ts';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import { findMinionSlots } from '../generated-values/find-slots.ts';
import { draftGeneratedValue } from '../generated-values/generate-values.ts';
import {
  buildSharedSlot,
  type GeneratedSlot,
  getMarkerTimeMs,
  listRecipeSources,
  type RecipeSource,
} from '../generated-values/slots.ts';
import { implement, type OperationInput, type Route } from '../http/route.ts';
import { updateMarkerState } from '../secrets/outlines/generated-state.ts';
import { parseFieldPath } from '../secrets/outlines/reveal.ts';
import type { RouteDeps } from './deps.ts';
import { createPillarHandlers } from './pillars.ts';

type Input = OperationInput<'POST /pillars/:pid/rotate'>;

/** Routes that rotate generated values. Editors may use them, because rotating neither reveals nor moves a secret. */
export function rotateRoutes({ estate, kms }: RouteDeps): readonly Route[] {
  const pillars = createPillarHandlers(estate);
  const rotate = async (input: Input): Promise<ChangeRequest> => {
    const { actor, body, call, conditions } = input;
    const pillar = await pillars.findToChange({
      ...input,
      needsIfMatch: true,
      conditions: { ...conditions, ifMatch: conditions.ifMatch ?? '*' },
    });
    const source = requireRecipeSource(pillar, body.field);
    if (body.minion !== undefined) await authorizeMinion(input.principal, pillar, body.minion);
    const dropsPrevious = body.drop_previous === true;
    if (source.recipe.per === 'minion' && body.minion === undefined)
      return {
        door: 'rotation',
        actor,
        mutations: [buildRotateAllMutation(source, dropsPrevious)],
        known: [pillar],
      };
    const slot =
      body.minion === undefined
        ? buildSharedSlot(source)
        : await requireMinionSlot(estate, source, body.minion);
    return {
      door: 'rotation',
      actor,
      mutations: [await draftGeneratedValue({ estate, kms }, slot, dropsPrevious, call)],
    };
  };
  return [
    implement('POST /pillars/:pid/rotate', async (input) => {
      await estate.submit(() => rotate(input));
      return await pillars.get(input);
    }),
  ];
}

/** A team's recipe can reach another team's minion, but the value belongs to that minion. */
function authorizeMinion(principal: Principal, recipe: PillarRecord, minion: string): Promise<void> {
  const [master = '', id = ''] = minion.split('/');
  return authorizeScopesOrTeams(principal, (caller, isTeam) =>
    requirePermissionOn(caller, 'pillar:write', isTeam ? minionTarget(id, master) : recipe),
  );
}

/** @throws ColonnadeError `conflict` | `unprocessable` */
function requireRecipeSource(pillar: PillarRecord, field: string | undefined): RecipeSource {
  const sources = listRecipeSources(pillar);
  if (sources.length === 0)
    throw new ColonnadeError(
      'conflict',
      `this pillar has no !generate; give a secret a new value with "${getLookupName(pillar.name) === undefined ? 'pillar' : 'secret'} replace"`,
    );
  if (field === undefined && sources.length === 1) return sources[0] as RecipeSource;
  const outline = readOutline(pillar.value)?.value ?? null;
  const requestedField = field === undefined ? undefined : findField(outline, parseFieldPath(field));
  const source = sources.find(({ marker }) => marker === requestedField?.value);
  if (source !== undefined) return source;
  const choices = sources.slice(0, 10).map(({ path }) => describeFieldPath(path));
  throw createFieldError('field', `name one of the generated fields: ${choices.join(', ')}`);
}

/** @throws ColonnadeError `unprocessable` */
async function requireMinionSlot(
  { store }: Estate,
  source: RecipeSource,
  minion: string,
): Promise<GeneratedSlot> {
  const name = getGeneratedPillarName(source.marker);
  if (name === undefined)
    throw createFieldError('minion', 'all minions share this value; rotate it without a minion');
  const [master = '', id = ''] = minion.split('/');
  const slots = (await Array.fromAsync(findMinionSlots(store, [{ master, id }], [name]))).flat();
  const slot = slots.find(({ address }) => address.name === name);
  if (slot === undefined)
    throw createFieldError('minion', 'is not registered or does not receive this pillar');
  return slot;
}

/** Stores the time of the rotation in the recipe. The generator then replaces the values. */
function buildRotateAllMutation({ pillar, marker }: RecipeSource, dropsPrevious: boolean): Mutation {
  const rotatedAt = new Date(
    Math.max(Date.now(), (getMarkerTimeMs(marker, 'rotated_at') ?? 0) + 1),
  ).toISOString();
  const rotated = updateMarkerState(marker, {
    rotated_at: rotatedAt,
    ...(dropsPrevious ? { dropped_at: rotatedAt } : {}),
  });
  const outline = readOutline(pillar.value) as Outline;
  const changed = mapMarkers(outline.value, (field) => (field.marker === marker ? rotated : field.marker));
  const value = joinOutline(pillar.value, { ...outline, value: changed });
  return { kind: 'pillar.update', pid: pillar.pid, expectTick: pillar.tick, value, isSecret: true };
}
