import { randomUUID } from 'node:crypto';
import { ColonnadeError, formatFileScope, type SchemaViolationRow } from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import { buildMinionNameFacts, type MinionNameFacts } from '@colonnade/merge';
import { describeFieldPath } from '@colonnade/value/outline';
import type { SubmittedSecrets } from '../estate/submitted-secrets.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { ValidationCase } from '../schemas/new-violations.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import type { SchemaViolation } from '../schemas/validator.ts';
import type { PendingSchemaCheck, PillarComparison } from './compare.ts';
import { pointerToSteps } from './diff-rows.ts';
import { getSchemaScope } from './read-schemas.ts';
import { toSchemaInstance } from './schema-instance.ts';
import type { MinionMemberships } from './simulate-mutations.ts';
import type { EffectsTally } from './tally.ts';

// Finds new schema violations in merged values. The comparison selects the values to validate.

export type SchemaRunner = Pick<SchemaEngine, 'findNewViolations'> & {
  submittedSecrets?: SubmittedSecrets | undefined;
};

export type PillarViolation = Pick<SchemaViolationRow, 'name' | 'path' | 'reason' | 'scope'>;
type PendingCase = { check: PendingSchemaCheck; validationCase: ValidationCase };

/** Each request to the schema thread gets one second regardless of its size, so batches must stay small. */
const BATCH_CHARS = 256 * 1024;
const MISSING: SchemaViolation = { path: '', message: 'is required, but missing' };

/** Collects the schema checks of several minions and runs them in batches. */
export function createBatchSchemaValidator(
  runner: SchemaRunner | undefined,
  tally: EffectsTally,
  pause: () => Promise<void>,
) {
  const caller = randomUUID();
  let violationsByCheck = new WeakMap<PendingSchemaCheck, readonly PillarViolation[]>();
  let pending: { minion: MinionMemberships | undefined; outcomes: readonly PillarComparison[] }[] = [];

  /** @returns the case for the schema thread to validate, if any */
  function prepare(
    check: PendingSchemaCheck,
    facts: MinionNameFacts | undefined,
  ): ValidationCase | undefined {
    const { schemas, values, hasMarkers } = check;
    const [before, after] = values;
    // A new minion may get the missing keys from its own pillars.
    const isPartial = facts === undefined;
    const wasMissing = before === undefined && schemas[0]?.isRequired === true;
    const isMissing = after === undefined && schemas[1].isRequired && !isPartial && !wasMissing;
    violationsByCheck.set(check, isMissing ? [toPillarViolation(check, MISSING)] : []);
    if (after === undefined) return undefined;
    const previousInstance = schemas[0] && before && toSchemaInstance(before, hasMarkers, facts);
    const instance = toSchemaInstance(after, hasMarkers, facts);
    const secrets = instance.unknown.length > 0 ? runner?.submittedSecrets : undefined;
    const revealed = secrets?.isEmpty() === false ? check.resolveAfter(secrets.reveal) : undefined;
    return {
      after: instance,
      revealed: revealed && toSchemaInstance(revealed, hasMarkers, facts),
      before: previousInstance,
      isPartial,
    };
  }

  async function validateBatch(batch: readonly PendingCase[]): Promise<void> {
    const [before, after] = (batch[0] as PendingCase).check.schemas;
    const cases = {
      schema: after.document,
      former: (before ?? after).document,
      cases: batch.map(({ validationCase }) => validationCase),
    };
    const violations = await runner?.findNewViolations(caller, cases).catch((error: unknown) => {
      throw withSchemaLocation(error, after);
    });
    for (const [i, { check }] of batch.entries())
      violationsByCheck.set(
        check,
        violations?.[i]?.map((violation) => toPillarViolation(check, violation)) ?? [],
      );
  }

  async function validatePending(): Promise<void> {
    const batches = new Map<string, { cases: PendingCase[]; chars: number }>();
    for (const { minion, outcomes } of pending) {
      for (const check of outcomes.flatMap(({ schemaChecks }) => schemaChecks)) {
        const validationCase = violationsByCheck.has(check)
          ? undefined
          : prepare(check, minion && buildMinionNameFacts(minion.master, minion.id));
        if (validationCase === undefined) continue;
        const key = `${check.schemas[0] === undefined} ${check.schemas[1].id}`;
        const batch = batches.get(key) ?? { cases: [], chars: 0 };
        batches.set(key, batch);
        batch.cases.push({ check, validationCase });
        const { before, after, revealed } = validationCase;
        for (const instance of [before, after, revealed]) batch.chars += instance?.json.length ?? 0;
        if (batch.chars < BATCH_CHARS) continue;
        batches.delete(key);
        await validateBatch(batch.cases);
      }
      await pause();
    }
    for (const { cases } of batches.values()) await validateBatch(cases);
  }

  /** Tallies a minion's violations. For other environments, it counts only the violations that `auto` doesn't have. */
  function count(minion: MinionMemberships | undefined, outcomes: readonly PillarComparison[]): void {
    const inAuto = new Set<string>();
    for (const { env, schemaChecks } of outcomes)
      for (const violation of schemaChecks.flatMap((check) => violationsByCheck.get(check) ?? [])) {
        const key = Object.values(violation).join('\0');
        if (!inAuto.has(key))
          tally.addViolation(
            minion === undefined ? 'new' : { minion: formatMinionKey(minion) },
            key,
            violation,
            env,
          );
        if (env === undefined) inAuto.add(key);
      }
  }

  /**
   * Counts the violations for the minions added since the last call.
   * @throws ColonnadeError as for `SchemaEngine`
   */
  async function flush(): Promise<void> {
    await validatePending();
    for (const { minion, outcomes } of pending) count(minion, outcomes);
    pending = [];
  }

  function add(minion: MinionMemberships | undefined, outcomes: readonly PillarComparison[]): void {
    if (outcomes.some(({ schemaChecks }) => schemaChecks.length > 0)) pending.push({ minion, outcomes });
  }

  return {
    add,
    flush,
    /** Validates a new minion, then clears the cached results, because existing minions are validated more strictly. */
    async validateNewMinion(outcomes: readonly PillarComparison[]): Promise<void> {
      add(undefined, outcomes);
      await flush();
      violationsByCheck = new WeakMap();
    },
  };
}

function toPillarViolation(
  { schemas: [, schema], values: [, after] }: PendingSchemaCheck,
  { path, message }: SchemaViolation,
): PillarViolation {
  const { name } = schema;
  const scope = formatFileScope(getSchemaScope(schema));
  return { name, path: describeFieldPath(pointerToSteps(path, after?.value), name), reason: message, scope };
}

function withSchemaLocation(error: unknown, schema: SchemaDraft): unknown {
  if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') return error;
  const location = `the schema of ${describeFieldPath([], schema.name)} in ${formatFileScope(getSchemaScope(schema))}`;
  const reason = error.message.replace(/^schema: /u, '');
  return new ColonnadeError('unprocessable', `${location} cannot be checked: ${reason}; simplify it`, {
    cause: error,
  });
}
