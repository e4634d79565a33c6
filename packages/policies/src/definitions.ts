import { hash } from 'node:crypto';
import { ColonnadeError, decodeTree, int, zTechniqueInstanceMode, zValue } from '@colonnade/contracts';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { z } from 'zod';
import { type DefinitionKind, getDefinitionKind, REQUIRED_FIELD_BY_KIND } from './kinds.ts';

/** IDs become part of Salt state IDs and file paths, so they must be safe in both without quoting. */
const ID = '[A-Za-z0-9_][A-Za-z0-9._-]{0,63}';
const ID_RULE = '1 to 64 characters from A-Z a-z 0-9 . _ - (not starting with . or -)';
const DEFAULT_PRIORITY = 5;

const zId = z.string().regex(new RegExp(`^${ID}$`, 'u'), `must be an id: ${ID_RULE}`);
const zTechniqueId = z
  .string()
  .regex(new RegExp(`^${ID}/${ID}$`, 'u'), `must be ID/VERSION, such as users/1.0, each ${ID_RULE}`);
const zName = z.string('must be a string; put it in quotes').min(1).max(256);
const zMapping = zValue.refine(isMapping, 'must be a mapping');
/** Salt treats `?`, `#`, `%` and `|` in a salt:// URL as syntax. */
const isFileName = (file: string) =>
  !/[\p{Cc}\\?#%|]/u.test(file) && file.split('/').every((part) => !['', '.', '..'].includes(part));

const commonFields = {
  name: zName.optional(),
  description: z.string().optional(),
  enabled: z.boolean().optional(),
};

/** The fields of a handwritten technique.yaml. */
export const zTechniqueFile = z.strictObject({
  ...commonFields,
  instances: zTechniqueInstanceMode,
  /** A JSON Schema for the parameters of the technique's directives. */
  parameters: zMapping.optional(),
});

const SCHEMAS = {
  technique: zTechniqueFile.extend({
    /** The technique's folder on the master's file server. */
    path: z.string().regex(new RegExp(`^${ID}(?:/${ID})*$`, 'u'), `each folder must be ${ID_RULE}`),
    /** The SHA-256 of each file under `path`. A minion runs the technique only if the files match. */
    files: z
      .record(z.string(), z.string().regex(/^[0-9a-f]{64}$/u, 'must be a SHA-256 in hex'))
      .refine((files) => 'init.sls' in files, 'init.sls is missing')
      .superRefine((files, context) => {
        const message = 'must be a relative path without \\ ? # % |';
        for (const file of Object.keys(files)) {
          if (!isFileName(file)) context.addIssue({ code: 'custom', path: [file], message });
        }
      }),
    default_name: zName.optional(),
  }),
  directive: z.strictObject({
    ...commonFields,
    technique: zTechniqueId,
    /** 0 is the highest priority. */
    priority: int({ min: 0, max: 10 }).default(DEFAULT_PRIORITY),
    parameters: zMapping.optional(),
  }),
  rule: z.strictObject({ ...commonFields, directives: z.array(zId) }),
};

type TypedDefinition<K extends DefinitionKind> = z.output<(typeof SCHEMAS)[K]> & {
  kind: K;
  /** The pillar's name without its kind prefix. */
  id: string;
  name: string;
  /** A hash of what the minion runs: a technique's files or a directive's parameters. */
  digest: string;
};
export type Technique = TypedDefinition<'technique'>;
export type Directive = TypedDefinition<'directive'>;
export type RuleDefinition = TypedDefinition<'rule'>;
export type PolicyDefinition = Technique | Directive | RuleDefinition;

/**
 * Whether a pillar is meant to be a definition, even a malformed one. An estate may have ordinary pillars with the same
 * prefixes.
 */
export function looksLikeDefinition(name: string, value: Value): boolean {
  const kind = getDefinitionKind(name);
  return kind !== undefined && isMapping(value) && value[REQUIRED_FIELD_BY_KIND[kind]] !== undefined;
}

/** Stored values are immutable, so a merger validates each only once. */
const cache = new WeakMap<object, { name: string; result: PolicyDefinition | string }>();

/**
 * Parses the technique, directive or rule in a pillar. Returns an error message if it is malformed, or undefined for an
 * ordinary name.
 */
export function parsePolicyDefinition(name: string, value: Value): PolicyDefinition | string | undefined {
  const kind = getDefinitionKind(name);
  if (kind === undefined) return undefined;
  if (!isMapping(value))
    return `a ${kind} must be a mapping with the field "${REQUIRED_FIELD_BY_KIND[kind]}"`;
  const cached = cache.get(value);
  if (cached?.name === name) return cached.result;
  const result = decodeDefinition(kind, name.slice(kind.length + 1), value);
  cache.set(value, { name, result });
  return result;
}

function decodeDefinition(kind: DefinitionKind, id: string, value: ValueObject): PolicyDefinition | string {
  const idIssue = (kind === 'technique' ? zTechniqueId : zId).safeParse(id).error?.issues[0];
  if (idIssue !== undefined) return `the name after "${kind}/" ${idIssue.message}`;
  try {
    const fields = decodeTree(SCHEMAS[kind], value);
    const digest = hash('sha256', stringifyOrdered(value.files ?? value.parameters ?? {})).slice(0, 8);
    return {
      ...fields,
      kind,
      id,
      name: fields.name ?? stripTechniqueVersion(id),
      digest,
    } as PolicyDefinition;
  } catch (error) {
    if (error instanceof ColonnadeError) return error.message;
    throw error;
  }
}

/** Turns `users/1.0` into `users`. */
export function stripTechniqueVersion(technique: string): string {
  return technique.split('/', 1)[0] ?? technique;
}

function isMapping(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
