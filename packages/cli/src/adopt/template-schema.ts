import { unescape as unescapeUri } from 'node:querystring';
import { entriesOf, isMapping, objectOf, type Value, type ValueObject } from '@colonnade/value';

const PATH = ['properties', 'kwargs', 'properties', 'pillar'];
const DEFINITION = /^#\/(definitions|\$defs)\/([^/]+)/u;

/** A template schema that accepts any pillars. */
export const ANY_PILLARS = { type: 'object' };

/**
 * Extracts the part of a Salt.Box schema that describes the pillars, with the definitions that it uses. Drops
 * `$schema`, because pillar-api refuses draft 4.
 */
export function pillarSchemaOf(whole: Value): Value {
  const part = PATH.reduce<Value | undefined>(
    (at, key) => follow(whole, memberOf(at, key)),
    follow(whole, whole),
  );
  if (part === undefined || !isMapping(part)) return ANY_PILLARS;
  const own = entriesOf(part).filter(([key]) => key !== '$schema');
  return objectOf([...own, ...Object.entries(findDefinitions(whole, part))]);
}

function memberOf(value: Value | undefined, key: string): Value | undefined {
  return value !== undefined && isMapping(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Decodes one segment of a JSON pointer in a URI. */
function keyOf(step: string): string {
  return unescapeUri(step).replaceAll('~1', '/').replaceAll('~0', '~');
}

/** Follows a chain of `$ref`s to its end. A broken or circular reference is left in place for pillar-api to refuse. */
function follow(whole: Value, schema: Value | undefined, seen: readonly string[] = []): Value | undefined {
  const ref = memberOf(schema, '$ref');
  if (typeof ref !== 'string' || !ref.startsWith('#/') || seen.includes(ref)) return schema;
  const target = ref.split('/').slice(1).map(keyOf).reduce<Value | undefined>(memberOf, whole);
  return target === undefined ? schema : follow(whole, target, [...seen, ref]);
}

function findDefinitions(whole: Value, part: Value): Record<string, ValueObject> {
  const found: Record<string, ValueObject> = {};
  const visit = (value: Value): void => {
    if (typeof value !== 'object' || value === null) return;
    Object.values(value).forEach(visit);
    const ref = memberOf(value, '$ref');
    const [, group = '', step = ''] = (typeof ref === 'string' && DEFINITION.exec(ref)) || [];
    const definition = memberOf(memberOf(whole, group), keyOf(step));
    if (definition === undefined || memberOf(found[group], keyOf(step)) !== undefined) return;
    found[group] = objectOf([...entriesOf(found[group] ?? {}), [keyOf(step), definition]]);
    visit(definition);
  };
  visit(part);
  return found;
}
