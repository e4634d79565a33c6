import type { Value } from '@colonnade/value';
import {
  declaresProperty,
  declaresPropertyInAnyBranch,
  findPropertyLocation,
  isBranchCompatible,
  listBranchGroups,
  listUnconditionalSchemas,
  type TemplateDefaults,
} from './match-defaults.ts';
import type { SchemaValidator } from './validator.ts';

/** Where defaults go in a schema; `rebuild.ts` puts them there. */
export type SchemaEdits = {
  /** The defaults to set directly on a property, keyed by the property's location. */
  inPlace: Map<string, Value>;
  /** Additions to make alongside a schema, keyed by its location. */
  additions: Map<string, SchemaAdditions>;
  /** The names of the defaults that were placed. */
  placed: Set<string>;
};

export type SchemaAdditions = {
  /** Properties that carry nothing but a default. */
  properties: Map<string, Value>;
  /**
   * Copies of schemas, each with its own edits. The originals already apply at this location, so the copies add no
   * constraints.
   */
  copies: { source: string; edits: SchemaEdits }[];
};

/** Any more copies would make the schema unreadable. */
const MAX_COPIES = 50;

/**
 * Finds where to put defaults so that they apply to the instance itself, and to nothing else that shares a schema with
 * it. A default normally goes on its property. For a schema reached through `$ref`, it goes next to the reference, and
 * for shared branches, into a copy of them. A branch gets defaults only if none of the defaults contradicts it.
 * @param defaults the defaults that satisfy the schema and have a property in it
 */
export function planDefaultEdits(validator: SchemaValidator, defaults: TemplateDefaults): SchemaEdits {
  const budget = { copies: MAX_COPIES };
  return placeDefaults({ validator, defaults, budget }, '', [...defaults.keys()], false);
}

type PlacementContext = {
  validator: SchemaValidator;
  defaults: TemplateDefaults;
  budget: { copies: number };
};

/** @param isCopy whether this is a copy, which can be edited freely because nothing refers to it */
function placeDefaults(
  context: PlacementContext,
  location: string,
  names: readonly string[],
  isCopy: boolean,
): SchemaEdits {
  const edits: SchemaEdits = { inPlace: new Map(), additions: new Map(), placed: new Set() };
  if (!isCopy && context.validator.index.isTarget(location)) {
    placeAlongside(context, edits, location, location, names);
    return edits;
  }
  const pending = new Set(
    names.filter((name) => declaresPropertyInAnyBranch(context.validator, location, name)),
  );
  placeOnProperties(context, edits, location, pending, isCopy);
  placeInUnconditional(context, edits, location, pending, isCopy);
  placeInBranches(context, edits, location, pending, isCopy);
  return edits;
}

/** Places the names that are direct properties of this schema, and removes them from `pending`. */
function placeOnProperties(
  { validator, defaults }: PlacementContext,
  edits: SchemaEdits,
  location: string,
  pending: Set<string>,
  isCopy: boolean,
): void {
  for (const name of pending) {
    const property = findPropertyLocation(validator, location, name);
    if (property === undefined) continue;
    const value = defaults.get(name) as Value;
    if (isCopy || !validator.index.isTarget(property)) edits.inPlace.set(property, value);
    else ensureAdditions(edits, location).properties.set(name, value);
    edits.placed.add(name);
    pending.delete(name);
  }
}

/**
 * Descends into the schemas that always apply along with this one. A name placed there is not searched for elsewhere.
 */
function placeInUnconditional(
  context: PlacementContext,
  edits: SchemaEdits,
  location: string,
  pending: Set<string>,
  isCopy: boolean,
): void {
  const { validator } = context;
  const ref = validator.index.getRefTarget(location);
  const unconditional = listUnconditionalSchemas(validator, location);
  for (const next of unconditional) {
    const directNames = [...pending].filter((name) => declaresProperty(validator, next, name));
    for (const name of directNames) pending.delete(name);
    // In conditional branches, a name may be placed more than once.
    const branchNames = [...pending].filter(
      (name) =>
        declaresPropertyInAnyBranch(validator, next, name) &&
        !unconditional.some((sibling) => declaresProperty(validator, sibling, name)),
    );
    const names = [...directNames, ...branchNames];
    if (names.length === 0) continue;
    if (next === ref) placeAlongside(context, edits, location, next, names);
    else mergeEdits(edits, placeDefaults(context, next, names, isCopy));
  }
}

function placeInBranches(
  context: PlacementContext,
  edits: SchemaEdits,
  location: string,
  pending: ReadonlySet<string>,
  isCopy: boolean,
): void {
  const { validator, defaults } = context;
  for (const branch of listBranchGroups(validator, location).flat()) {
    const names = [...pending].filter((name) => declaresPropertyInAnyBranch(validator, branch, name));
    if (names.length === 0 || !isBranchCompatible(validator, branch, defaults)) continue;
    mergeEdits(edits, placeDefaults(context, branch, names, isCopy));
  }
}

/**
 * Places defaults for the shared schema at `source`. Those for its unconditional properties go next to this reference to
 * it, and the rest go into a copy.
 */
function placeAlongside(
  context: PlacementContext,
  edits: SchemaEdits,
  location: string,
  source: string,
  names: readonly string[],
): void {
  const { validator, defaults, budget } = context;
  const branchNames: string[] = [];
  for (const name of names) {
    if (!declaresProperty(validator, source, name)) branchNames.push(name);
    else {
      ensureAdditions(edits, location).properties.set(name, defaults.get(name) as Value);
      edits.placed.add(name);
    }
  }
  if (branchNames.length === 0 || budget.copies === 0) return;
  budget.copies -= 1;
  const copyEdits = placeDefaults(context, source, branchNames, true);
  if (copyEdits.placed.size === 0) return;
  ensureAdditions(edits, location).copies.push({ source, edits: copyEdits });
  for (const name of copyEdits.placed) edits.placed.add(name);
}

function ensureAdditions(edits: SchemaEdits, location: string): SchemaAdditions {
  const additions = edits.additions.get(location) ?? { properties: new Map(), copies: [] };
  edits.additions.set(location, additions);
  return additions;
}

function mergeEdits(edits: SchemaEdits, otherEdits: SchemaEdits): void {
  for (const [location, value] of otherEdits.inPlace) edits.inPlace.set(location, value);
  for (const [location, additions] of otherEdits.additions) edits.additions.set(location, additions);
  for (const name of otherEdits.placed) edits.placed.add(name);
}
