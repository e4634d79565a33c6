import { hash } from 'node:crypto';
import { ColonnadeError, decodeTree, int, zInstances, zValue } from '@colonnade/contracts';
import { orderedText, type Value, type ValueObject } from '@colonnade/value';
import { z } from 'zod';
import { type Kind, kindOf, MAIN_FIELD } from './kinds.ts';

/** Ids become parts of Salt's state IDs and of paths, so they need no quotes in either. */
const ID = '[A-Za-z0-9_][A-Za-z0-9._-]{0,63}';
const ID_RULE = '1 to 64 of A-Z a-z 0-9 . _ - (not . or - first)';
const DEFAULT_PRIORITY = 5;

const zId = z.string().regex(new RegExp(`^${ID}$`, 'u'), `must be an id: ${ID_RULE}`);
const zTechniqueId = z
  .string()
  .regex(new RegExp(`^${ID}/${ID}$`, 'u'), `must be ID/VERSION, such as users/1.0, each ${ID_RULE}`);
const zName = z.string('must be text: put it in quotes').min(1).max(256);
const zMapping = zValue.refine(isMapping, 'must be a mapping');
/** Salt reads `?`, `#`, `%` and `|` in a salt:// address as syntax. */
const isFileName = (file: string) =>
  !/[\p{Cc}\\?#%|]/u.test(file) && file.split('/').every((part) => !['', '.', '..'].includes(part));

const common = {
  name: zName.optional(),
  description: z.string().optional(),
  enabled: z.boolean().optional(),
};

/** What a person writes into technique.yaml. */
export const zTechniqueFile = z.strictObject({
  ...common,
  instances: zInstances,
  /** A JSON Schema for the parameters of its directives. */
  parameters: zMapping.optional(),
});

const SCHEMAS = {
  technique: zTechniqueFile.extend({
    /** Its folder on the master's file server. */
    path: z.string().regex(new RegExp(`^${ID}(?:/${ID})*$`, 'u'), `each folder must be ${ID_RULE}`),
    /** The SHA-256 of each file below `path`. A minion runs the technique only with these contents. */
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
    ...common,
    technique: zTechniqueId,
    /** 0 is the highest. */
    priority: int({ min: 0, max: 10 }).default(DEFAULT_PRIORITY),
    parameters: zMapping.optional(),
  }),
  rule: z.strictObject({ ...common, directives: z.array(zId) }),
};

type Of<K extends Kind> = z.output<(typeof SCHEMAS)[K]> & {
  kind: K;
  /** The pillar's name without the kind. */
  id: string;
  name: string;
  /** Changes with what the minion runs: a technique's files, a directive's parameters. */
  digest: string;
};
export type Technique = Of<'technique'>;
export type Directive = Of<'directive'>;
export type Rule = Of<'rule'>;
export type Definition = Technique | Directive | Rule;

/** Whether a pillar is meant as a definition, well-formed or not. An estate may hold other pillars with such names. */
export function claimsToDefine(name: string, value: Value): boolean {
  const kind = kindOf(name);
  return kind !== undefined && isMapping(value) && value[MAIN_FIELD[kind]] !== undefined;
}

/** Stored values do not change, so a merger checks each only once. */
const known = new WeakMap<object, { name: string; found: Definition | string }>();

/** The technique, directive or rule in a pillar; a text that says what is wrong with it; undefined for an ordinary name. */
export function readDefinition(name: string, value: Value): Definition | string | undefined {
  const kind = kindOf(name);
  if (kind === undefined) return undefined;
  if (!isMapping(value)) return `a ${kind} must be a mapping with the field "${MAIN_FIELD[kind]}"`;
  const before = known.get(value);
  if (before?.name === name) return before.found;
  const found = decodeDefinition(kind, name.slice(kind.length + 1), value);
  known.set(value, { name, found });
  return found;
}

function decodeDefinition(kind: Kind, id: string, value: ValueObject): Definition | string {
  const wrongId = (kind === 'technique' ? zTechniqueId : zId).safeParse(id).error?.issues[0];
  if (wrongId !== undefined) return `the name after "${kind}/" ${wrongId.message}`;
  try {
    const fields = decodeTree(SCHEMAS[kind], value);
    const digest = hash('sha256', orderedText(value.files ?? value.parameters ?? {})).slice(0, 8);
    return { ...fields, kind, id, name: fields.name ?? withoutVersion(id), digest } as Definition;
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) return thrown.message;
    throw thrown;
  }
}

/** `users` for `users/1.0`. */
export function withoutVersion(technique: string): string {
  return technique.split('/', 1)[0] ?? technique;
}

function isMapping(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
