import {
  ColonnadeError,
  decodeTree,
  type GeneratedValueRecipe,
  hasEncMarker,
  hasNestedEncMarker,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  type PillarContext,
  zGeneratedValueRecipe,
} from '@colonnade/contracts';
import { getDefinitionKind } from '@colonnade/policies/kinds';
import { type Value, ValueError } from '@colonnade/value';
import {
  checkOutline,
  describeFieldPath,
  type FoundMarker,
  getRecipe,
  parseTextTemplate,
} from '@colonnade/value/outline';
import type { MinionNameFacts } from './resolver-state.ts';

/**
 * Checks that a client's outline is well formed.
 * @throws ColonnadeError `value_invalid`
 */
export function assertValidOutline(outline: Value): void {
  try {
    checkOutline(outline, LIMITS.valueDepth);
  } catch (error) {
    throw error instanceof ValueError ? createOutlineError(error.message) : error;
  }
  if (hasEncMarker(outline) || hasNestedEncMarker(outline))
    throw createOutlineError('the key "$enc" marks a sealed value, and is not allowed in an outline');
}

/** @throws ColonnadeError `value_invalid` */
export function parseGenerateRecipe(foundMarker: Pick<FoundMarker, 'path' | 'marker'>): GeneratedValueRecipe {
  try {
    const recipe = decodeTree(zGeneratedValueRecipe, getRecipe(foundMarker.marker));
    fillCertificateRecipeNames(recipe, { minion: 'm', host: 'h', master: 'm' });
    return recipe;
  } catch (error) {
    throw error instanceof ColonnadeError
      ? createMarkerError(foundMarker, `!generate: ${error.message}`)
      : error;
  }
}

/** @throws ColonnadeError `unprocessable` for pillars that must have a literal value */
export function assertOutlineAllowed({ tgtType, name }: Pick<PillarContext, 'tgtType' | 'name'>): void {
  const isTaskPillar = tgtType === 'task' || tgtType === 'task_tpl';
  const kind = getDefinitionKind(name);
  const subject = isTaskPillar
    ? 'a pillar of a task or template'
    : name === MERGE_OPTIONS_PILLAR
      ? name
      : kind && `a ${kind}`;
  if (subject === undefined) return;
  const reason = `outline: ${subject} cannot be hidden, or have secret fields, references or number keys`;
  throw new ColonnadeError('unprocessable', reason, { field: 'outline' });
}

/**
 * Substitutes the minion's facts into a certificate recipe's names.
 * @throws ColonnadeError `value_invalid`
 */
export function fillCertificateRecipeNames(
  recipe: GeneratedValueRecipe,
  facts: MinionNameFacts | undefined,
): GeneratedValueRecipe {
  if (recipe.type !== 'certificate' || recipe.names === undefined) return recipe;
  const invalidNamesError = (reason: string) => new ColonnadeError('value_invalid', `names: ${reason}`);
  const fill = (name: string) =>
    parseTextTemplate(name).map((piece) => {
      if (typeof piece === 'string') return piece;
      if (facts === undefined) throw invalidNamesError('facts can be used only with "per: minion"');
      const [fact = '', ...extraKeys] = piece.keys;
      if (piece.name === 'colonnade' && extraKeys.length === 0 && Object.hasOwn(facts, fact))
        return facts[fact as keyof MinionNameFacts];
      throw invalidNamesError('only colonnade:minion, colonnade:host and colonnade:master can be filled in');
    });
  try {
    const names = recipe.names.map((name) => fill(name).join(''));
    if (names.some((name) => name.length > 253))
      throw invalidNamesError('a name has more than 253 characters');
    return { ...recipe, names };
  } catch (error) {
    throw error instanceof ValueError ? invalidNamesError(error.message) : error;
  }
}

export function createMarkerError({ path }: Pick<FoundMarker, 'path'>, reason: string): ColonnadeError {
  return createOutlineError(`${describeFieldPath(path)}: ${reason}`);
}

export function createOutlineError(reason: string): ColonnadeError {
  return new ColonnadeError('value_invalid', `outline: ${reason}`, { field: 'outline' });
}
