import { ColonnadeError } from '@colonnade/contracts/basics';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { Ajv, type ErrorObject, type KeywordDefinition, type Options, type ValidateFunction } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describeAjvError } from './describe-error.ts';
import {
  isObject,
  type SchemaDialect,
  SECRET_ALLOWED_KEYWORD,
  SECRET_PLACEHOLDER,
  toUriFragment,
} from './keywords.ts';
import { createTrackedRegexEngine, type RunningPatternBuffer } from './pattern-watch.ts';
import { indexSchema, type SchemaIndex } from './schema-index.ts';

/**
 * Validates instances against one schema. Use it only in a thread that can be terminated, because users supply the
 * patterns.
 */
export type SchemaValidator = {
  index: SchemaIndex;
  /** Whether a value fits the schema at this location. */
  isValidAt(location: string, value: Value): boolean;
  /** Returns an instance's first few violations. They name paths and keywords, but never quote a value. */
  findViolations(instance: Value): readonly SchemaViolation[];
  /** Returns ajv's raw errors for parsed JSON. */
  listRawErrors(data: unknown): readonly ErrorObject[];
};

export type SchemaViolation = { path: string; message: string };

const MAX_VIOLATIONS = 10;
const DOCUMENT_ID = 'colonnade:template';

/**
 * `ownProperties` keeps inherited keys such as `constructor` from counting. `logger` is off because it would print
 * parts of schemas. `validateFormats` is off because draft 2020-12 treats formats as annotations. No external schemas
 * are loaded.
 */
const OPTIONS = {
  strict: false,
  logger: false,
  ownProperties: true,
  validateFormats: false,
  unicodeRegExp: true,
  inlineRefs: false,
} as const;

const SECRET_KEYWORD_DEFINITION: KeywordDefinition = {
  keyword: SECRET_ALLOWED_KEYWORD,
  type: 'string',
  schemaType: 'boolean',
  errors: false,
  error: { message: 'must not be a secret, a generated value or bytes' },
  validate: (isAllowed: boolean, text: string) => isAllowed || !text.startsWith(SECRET_PLACEHOLDER),
};

const META_VALIDATORS: Readonly<Record<SchemaDialect, Ajv | Ajv2020>> = {
  '2020-12': new Ajv2020(OPTIONS),
  '07': new Ajv(OPTIONS),
};

/**
 * Validates a schema against its dialect (draft 2020-12 unless `$schema` says draft-07) and compiles it.
 * @param patternBuffer records which pattern is running
 * @throws ColonnadeError `unprocessable`, with the location of the problem
 */
export function compileSchema(schema: Value, patternBuffer?: RunningPatternBuffer): SchemaValidator {
  const index = indexSchema(schema);
  const document = toDocument(schema);
  const patterns =
    patternBuffer === undefined ? {} : { code: { regExp: createTrackedRegexEngine(patternBuffer) } };
  checkMeta(index.dialect, document);
  const ajv = createAjv(index.dialect, patterns);
  const compiled = new Map<string, (data: unknown) => boolean>();
  const compile = (location: string) => {
    const validateAt =
      compiled.get(location) ?? ajv.compile<unknown>({ $ref: DOCUMENT_ID + toUriFragment(location) });
    compiled.set(location, validateAt);
    return validateAt;
  };
  try {
    ajv.addSchema(document, DOCUMENT_ID);
    compile('');
  } catch (error) {
    // ajv's message may quote a pattern, which is safe because the schema is the caller's own.
    const reason = error instanceof Error ? error.message.slice(0, 200) : 'it cannot be compiled';
    throw new ColonnadeError('unprocessable', `schema: ${reason}`, { field: 'schema' });
  }
  let validate: ValidateFunction | undefined;
  const listRawErrors = (data: unknown) => {
    validate ??= createAjv(index.dialect, { ...patterns, allErrors: true })
      .addSchema(document, DOCUMENT_ID)
      .compile<unknown>({ $ref: `${DOCUMENT_ID}#` });
    return validate(data) ? [] : (validate.errors ?? []);
  };
  return {
    index,
    listRawErrors,
    isValidAt: (location, value) => compile(location)(toInstance(value)),
    findViolations(instance) {
      return listRawErrors(toInstance(instance))
        .slice(0, MAX_VIOLATIONS)
        .map((error) => ({ path: error.instancePath, message: describeAjvError(error) }));
    },
  };
}

function createAjv(dialect: SchemaDialect, overrides: Pick<Options, 'allErrors' | 'code'>): Ajv | Ajv2020 {
  const options = {
    ...OPTIONS,
    meta: false,
    validateSchema: false,
    addUsedSchema: false,
    keywords: [SECRET_KEYWORD_DEFINITION],
    ...overrides,
  };
  return dialect === '07' ? new Ajv(options) : new Ajv2020(options);
}

function checkMeta(dialect: SchemaDialect, document: object | boolean): void {
  const meta = META_VALIDATORS[dialect];
  if (meta.validateSchema(document) === true) return;
  const [error] = meta.errors ?? [];
  const location = error?.instancePath ? ` at ${error.instancePath.slice(0, 200)}` : '';
  throw new ColonnadeError(
    'unprocessable',
    `schema${location}: ${error ? describeAjvError(error) : 'is not a JSON Schema'}`,
    {
      field: 'schema',
    },
  );
}

/** Drops `$id`. Every reference begins with "#", so none needs it, and it could impersonate another document. */
function toDocument(schema: Value): object | boolean {
  if (typeof schema === 'boolean') return schema;
  const document = toInstance(schema) as Record<string, unknown>;
  if (isObject(schema)) {
    delete document.$id;
    delete document.$schema;
  }
  return document;
}

/**
 * Converts a value for the validator, which has only one number type: `1.0` counts as an integer, as JSON Schema
 * requires, and integers beyond 2^53 are compared as the nearest double. `toPlain` would turn those into strings.
 */
function toInstance(value: Value): unknown {
  return JSON.parse(stringifyCanonical(value)) as unknown;
}
