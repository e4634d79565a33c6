import { type ExplainedField, isWholeSecret, readOutline, SECRET_MASK } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  isSecretStandIn,
  type LayeredPillarKey,
  type MarkerProblem,
  mergeValues,
  type OutlineResolution,
  traceMerge,
} from '@colonnade/merge';
import {
  isMapping,
  orderedEntries,
  orderedKeys,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import {
  findField,
  formatFieldPath,
  formatReference,
  getGeneratedPillarName,
  getMarkerTag,
  isMarker,
  isScalarTag,
  listMarkerReferences,
  listMarkers,
  type PathStep,
  type PillarReference,
  valueToOutline,
} from '@colonnade/value/outline';

type FindKey = (name: string) => LayeredPillarKey | undefined;
type ReferenceTarget = NonNullable<ExplainedField['refers_to']>[number];
type TargetLookup = { find: FindKey; describe: (reference: PillarReference) => ReferenceTarget };

/** Looks up the targets of one minion's references, tracing each target only once. */
export function createReferenceTargetLookup(find: FindKey): TargetLookup {
  const cache = new Map<string, ReferenceTarget>();
  const describe = (reference: PillarReference): ReferenceTarget => {
    const path = formatReference(reference.name, reference.keys);
    const target = cache.get(path) ?? { name: reference.name, path, from: findOrigins(reference, find) };
    cache.set(path, target);
    return target;
  };
  return { find, describe };
}

/**
 * Lists the leaf fields of a key that has an outline, with their origins. A list without markers counts as one field.
 */
export function explainOutlineFields(
  key: LayeredPillarKey,
  resolution: OutlineResolution,
  problems: readonly MarkerProblem[],
  targets: TargetLookup,
): ExplainedField[] {
  const { layers, strategy } = key;
  const allEnvs = layers.map(({ pillarenv }) => pillarenv);
  const reasons = new Map(problems.map(({ path, reason }) => [formatFieldPath(path), reason]));
  if (
    layers.some(isWholeSecret) ||
    (reasons.has('') && !isMarker(getLayerOutline(layers.at(-1) as PillarRecord)))
  ) {
    const broken = [...reasons].map(([path, fault]) => ({
      path,
      value: null,
      is_secret: false,
      from: allEnvs,
      fault,
    }));
    return reasons.has('')
      ? broken
      : [{ path: '', value: SECRET_MASK, is_secret: true, from: allEnvs }, ...broken];
  }
  const contributions = layers.map((layer) => ({
    origin: layer.pillarenv,
    value: getLayerOutline(layer),
    layer,
  }));
  const owners = new Map(
    contributions.flatMap(({ value, layer }) =>
      listMarkers(value).map(({ marker, path }) => [marker, { layer, path }] as const),
    ),
  );
  const merged = mergeValues(
    contributions.map(({ value }) => value),
    strategy,
    isMarker,
  );
  const resolved = resolution.isMarked ? resolution.value : valueToOutline(resolution.value);

  function* describe(steps: readonly PathStep[], from: string[]): Generator<ExplainedField> {
    const rawValue = getValueAt(merged, steps);
    const path = formatFieldPath(steps);
    const owner =
      isMarker(rawValue) && !isScalarTag(getMarkerTag(rawValue)) ? owners.get(rawValue) : undefined;
    if (!isMarker(rawValue) && listMarkers(rawValue).some(({ tag }) => !isScalarTag(tag))) {
      const childSteps = Array.isArray(rawValue) ? rawValue.keys() : orderedKeys(Object(rawValue));
      for (const step of childSteps) yield* describe([...steps, step], from);
      return;
    }
    const delivered = getValueAt(resolved, steps);
    const value = mask(delivered);
    const field = { path, value, is_secret: value !== delivered, from, fault: reasons.get(path) };
    if (owner === undefined) yield field;
    else yield { ...field, ...describeMarker(rawValue as ValueObject, owner.layer, owner.path, targets) };
  }
  return traceMerge(contributions, strategy, isMarker).flatMap(({ path, from }) => [...describe(path, from)]);
}

function describeMarker(
  marker: ValueObject,
  layer: PillarRecord,
  path: readonly PathStep[],
  { find, describe }: TargetLookup,
): Partial<ExplainedField> {
  const targets = listMarkerReferences(marker).map(describe);
  const generatedLayer =
    getMarkerTag(marker) === '!generate' ? find(getGeneratedPillarName(marker) ?? '')?.layers[0] : undefined;
  return {
    from: [layer.pillarenv],
    marker,
    ...(layer.pid !== '' && { pid: layer.pid, field: formatFieldPath(path) }),
    ...(generatedLayer !== undefined && { generated_pid: generatedLayer.pid }),
    ...(targets.length > 0 && { refers_to: targets }),
  };
}

/** Returns the environments that contribute to a reference's target. */
function findOrigins({ name, keys }: PillarReference, find: FindKey): string[] {
  const { layers = [], strategy = 'whole' } = find(name) ?? {};
  const contributions = layers.flatMap((layer) => {
    const field = isWholeSecret(layer) ? undefined : findField(getLayerOutline(layer), keys);
    return field === undefined ? [] : [{ origin: layer.pillarenv, value: field.value }];
  });
  // The path leads through a marker or into a whole secret.
  if (contributions.length < 2)
    return contributions[0] ? [contributions[0].origin] : layers.slice(-1).map(({ pillarenv }) => pillarenv);
  return [...new Set(traceMerge(contributions, strategy, isMarker).flatMap(({ from }) => from))];
}

const plainOutlines = new WeakMap<PillarRecord, Value>();

function getLayerOutline(layer: PillarRecord): Value {
  const stored = readOutline(layer.value);
  if (stored !== undefined) return stored.value;
  const outline = plainOutlines.get(layer) ?? valueToOutline(layer.value);
  plainOutlines.set(layer, outline);
  return outline;
}

function getValueAt(value: Value, steps: readonly PathStep[]): Value {
  return steps.reduce<Value>((node, step) => (node as Record<PathStep, Value> | null)?.[step] ?? null, value);
}

/** Returns the same object if it contains no secrets, so callers can compare by identity. */
function mask(value: Value): Value {
  if (isSecretStandIn(value)) return SECRET_MASK;
  if (Array.isArray(value)) {
    const items = value.map(mask);
    return items.every((item, i) => item === value[i]) ? value : items;
  }
  if (!isMapping(value)) return value;
  const members = orderedEntries(value).map(([key, member]) => [key, mask(member)] as const);
  return members.every(([key, member]) => member === value[key]) ? value : toOrderedObject(members);
}
