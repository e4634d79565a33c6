import { type ExplainedField, isWholeSecret, readOutline, SECRET_MASK } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  type Fault,
  isStandIn,
  type LayeredKey,
  mergeValues,
  type Resolution,
  traceMerge,
} from '@colonnade/merge';
import { entriesOf, isMapping, keysOf, objectOf, type Value, type ValueObject } from '@colonnade/value';
import {
  findField,
  generatedNameOf,
  isMarker,
  isScalarTag,
  markersIn,
  outlineOf,
  type Reference,
  referencesOf,
  type Step,
  tagOf,
  writePath,
  writeReference,
} from '@colonnade/value/outline';

type Find = (name: string) => LayeredKey | undefined;
type Target = NonNullable<ExplainedField['refers_to']>[number];
type Targets = { find: Find; describe: (reference: Reference) => Target };

/** Looks up the targets of one minion's references, tracing each target only once. */
export function targetsOf(find: Find): Targets {
  const known = new Map<string, Target>();
  const describe = (reference: Reference): Target => {
    const path = writeReference(reference.name, reference.keys);
    const target = known.get(path) ?? { name: reference.name, path, from: originsOf(reference, find) };
    known.set(path, target);
    return target;
  };
  return { find, describe };
}

/**
 * Lists the leaf fields of a key that has an outline, with their origins. A list without markers counts as one field.
 */
export function describeFields(
  key: LayeredKey,
  resolution: Resolution,
  faults: readonly Fault[],
  targets: Targets,
): ExplainedField[] {
  const { layers, strategy } = key;
  const everyEnv = layers.map(({ pillarenv }) => pillarenv);
  const reasons = new Map(faults.map(({ path, reason }) => [writePath(path), reason]));
  if (
    layers.some(isWholeSecret) ||
    (reasons.has('') && !isMarker(outlineOfLayer(layers.at(-1) as PillarRecord)))
  ) {
    const broken = [...reasons].map(([path, fault]) => ({
      path,
      value: null,
      is_secret: false,
      from: everyEnv,
      fault,
    }));
    return reasons.has('')
      ? broken
      : [{ path: '', value: SECRET_MASK, is_secret: true, from: everyEnv }, ...broken];
  }
  const parts = layers.map((layer) => ({ origin: layer.pillarenv, value: outlineOfLayer(layer), layer }));
  const owners = new Map(
    parts.flatMap(({ value, layer }) =>
      markersIn(value).map(({ marker, path }) => [marker, { layer, path }] as const),
    ),
  );
  const merged = mergeValues(
    parts.map(({ value }) => value),
    strategy,
    isMarker,
  );
  const resolved = resolution.isMarked ? resolution.value : outlineOf(resolution.value);

  function* describe(steps: readonly Step[], from: string[]): Generator<ExplainedField> {
    const written = valueAt(merged, steps);
    const path = writePath(steps);
    const owner = isMarker(written) && !isScalarTag(tagOf(written)) ? owners.get(written) : undefined;
    if (!isMarker(written) && markersIn(written).some(({ tag }) => !isScalarTag(tag))) {
      const inner = Array.isArray(written) ? written.keys() : keysOf(Object(written));
      for (const step of inner) yield* describe([...steps, step], from);
      return;
    }
    const delivered = valueAt(resolved, steps);
    const value = mask(delivered);
    const field = { path, value, is_secret: value !== delivered, from, fault: reasons.get(path) };
    if (owner === undefined) yield field;
    else yield { ...field, ...describeMarker(written as ValueObject, owner.layer, owner.path, targets) };
  }
  return traceMerge(parts, strategy, isMarker).flatMap(({ path, from }) => [...describe(path, from)]);
}

function describeMarker(
  marker: ValueObject,
  layer: PillarRecord,
  path: readonly Step[],
  { find, describe }: Targets,
): Partial<ExplainedField> {
  const targets = referencesOf(marker).map(describe);
  const own = tagOf(marker) === '!generate' ? find(generatedNameOf(marker) ?? '')?.layers[0] : undefined;
  return {
    from: [layer.pillarenv],
    marker,
    ...(layer.pid !== '' && { pid: layer.pid, field: writePath(path) }),
    ...(own !== undefined && { generated_pid: own.pid }),
    ...(targets.length > 0 && { refers_to: targets }),
  };
}

/** Returns the environments that contribute to a reference's target. */
function originsOf({ name, keys }: Reference, find: Find): string[] {
  const { layers = [], strategy = 'whole' } = find(name) ?? {};
  const parts = layers.flatMap((layer) => {
    const found = isWholeSecret(layer) ? undefined : findField(outlineOfLayer(layer), keys);
    return found === undefined ? [] : [{ origin: layer.pillarenv, value: found.value }];
  });
  // The path leads through a marker or into a whole secret.
  if (parts.length < 2)
    return parts[0] ? [parts[0].origin] : layers.slice(-1).map(({ pillarenv }) => pillarenv);
  return [...new Set(traceMerge(parts, strategy, isMarker).flatMap(({ from }) => from))];
}

const plainOutlines = new WeakMap<PillarRecord, Value>();

function outlineOfLayer(layer: PillarRecord): Value {
  const stored = readOutline(layer.value);
  if (stored !== undefined) return stored.value;
  return plainOutlines.get(layer) ?? plainOutlines.set(layer, outlineOf(layer.value)).get(layer) ?? null;
}

function valueAt(value: Value, steps: readonly Step[]): Value {
  return steps.reduce<Value>((at, step) => (at as Record<Step, Value> | null)?.[step] ?? null, value);
}

/** Returns the same object if it contains no secrets, so callers can compare by identity. */
function mask(value: Value): Value {
  if (isStandIn(value)) return SECRET_MASK;
  if (Array.isArray(value)) {
    const items = value.map(mask);
    return items.every((item, i) => item === value[i]) ? value : items;
  }
  if (!isMapping(value)) return value;
  const members = entriesOf(value).map(([key, member]) => [key, mask(member)] as const);
  return members.every(([key, member]) => member === value[key]) ? value : objectOf(members);
}
