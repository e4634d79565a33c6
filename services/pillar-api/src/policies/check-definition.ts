import { rootTarget } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { getDefinitionKind, parsePolicyDefinition } from '@colonnade/policies';
import type { Value } from '@colonnade/value';
import { createFieldError } from '../estate/field-error.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';

type Deps = {
  store: Pick<EstateStore, 'findPillar'>;
  schemas: Pick<SchemaEngine, 'check' | 'findViolations'>;
  caller: string;
};

/**
 * Validates a technique, directive or rule before it is written, and ignores all other pillars. A directive's
 * parameters must match its technique's schema if that technique is loaded.
 * @throws ColonnadeError `unprocessable`
 */
export async function checkPolicyDefinition(
  { store, schemas, caller }: Deps,
  { name, value, isSecret }: { name: string; value: Value; isSecret: boolean },
): Promise<void> {
  if (isSecret) return rejectIfDefinition(name);
  const definition = parsePolicyDefinition(name, value);
  if (typeof definition === 'string')
    throw createFieldError('value', `not a valid ${getDefinitionKind(name)}: ${definition}`);
  if (definition?.kind === 'technique' && definition.parameters !== undefined) {
    await schemas.check(caller, definition.parameters);
  }
  if (definition?.kind !== 'directive') return;
  const { tgtType, tgtId, pillarenv } = rootTarget;
  const stored = await store.findPillar(tgtType, tgtId, `technique/${definition.technique}`, pillarenv);
  const technique = stored && parsePolicyDefinition(stored.name, stored.value);
  if (typeof technique !== 'object' || technique.kind !== 'technique' || !technique.parameters) return;
  const violations = await schemas.findViolations(caller, technique.parameters, definition.parameters ?? {});
  if (violations.length === 0) return;
  const list = violations.map(({ path, message }) => `${path} ${message}`.trim()).join('; ');
  throw createFieldError('value.parameters', `do not fit the schema of the technique: ${list}`);
}

/**
 * A definition cannot be secret, because generations order policies without decrypting anything.
 * @throws ColonnadeError `unprocessable` if the name belongs to a definition
 */
function rejectIfDefinition(name: string): void {
  const kind = getDefinitionKind(name);
  if (kind === undefined) return;
  throw createFieldError(
    'is_secret',
    `a ${kind} cannot be a secret: let a parameter name a secret pillar instead`,
  );
}
