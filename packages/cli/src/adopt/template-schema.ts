import { unescape as unescapeUri } from 'node:querystring';
import { isMapping, orderedEntries, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';

const PILLAR_SCHEMA_PATH = ['properties', 'kwargs', 'properties', 'pillar'];
const DEFINITION_REF = /^#\/(definitions|\$defs)\/([^/]+)/u;

/** A template schema that accepts any pillars. */
export const ANY_PILLARS_SCHEMA = { type: 'object' };

/**
 * Extracts the part of a Salt.Box schema that describes the pillars, with the definitions that it uses. Drops
 * `$schema`, because pillar-api refuses draft 4.
 */
export function extractPillarSchema(rootSchema: Value): Value {
  const pillarSchema = PILLAR_SCHEMA_PATH.reduce<Value | undefined>(
    (node, key) => resolveRef(rootSchema, getMember(node, key)),
    resolveRef(rootSchema, rootSchema),
  );
  if (pillarSchema === undefined || !isMapping(pillarSchema)) return ANY_PILLARS_SCHEMA;
  const entries = orderedEntries(pillarSchema).filter(([key]) => key !== '$schema');
  return toOrderedObject([...entries, ...Object.entries(findDefinitions(rootSchema, pillarSchema))]);
}

function getMember(value: Value | undefined, key: string): Value | undefined {
  return value !== undefined && isMapping(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Decodes one segment of a JSON pointer in a URI. */
function decodePointerSegment(segment: string): string {
  return unescapeUri(segment).replaceAll('~1', '/').replaceAll('~0', '~');
}

/** Follows a chain of `$ref`s to its end. A broken or circular reference is left in place for pillar-api to refuse. */
function resolveRef(
  rootSchema: Value,
  schema: Value | undefined,
  seen: readonly string[] = [],
): Value | undefined {
  const ref = getMember(schema, '$ref');
  if (typeof ref !== 'string' || !ref.startsWith('#/') || seen.includes(ref)) return schema;
  const target = ref
    .split('/')
    .slice(1)
    .map(decodePointerSegment)
    .reduce<Value | undefined>(getMember, rootSchema);
  return target === undefined ? schema : resolveRef(rootSchema, target, [...seen, ref]);
}

function findDefinitions(rootSchema: Value, pillarSchema: Value): Record<string, ValueObject> {
  const definitions: Record<string, ValueObject> = {};
  const visit = (value: Value): void => {
    if (typeof value !== 'object' || value === null) return;
    Object.values(value).forEach(visit);
    const ref = getMember(value, '$ref');
    const [, group = '', segment = ''] = (typeof ref === 'string' && DEFINITION_REF.exec(ref)) || [];
    const definition = getMember(getMember(rootSchema, group), decodePointerSegment(segment));
    if (
      definition === undefined ||
      getMember(definitions[group], decodePointerSegment(segment)) !== undefined
    )
      return;
    definitions[group] = toOrderedObject([
      ...orderedEntries(definitions[group] ?? {}),
      [decodePointerSegment(segment), definition],
    ]);
    visit(definition);
  };
  visit(pillarSchema);
  return definitions;
}
