import { type ColonnadeError, rootTarget } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { parsePolicyDefinition } from '@colonnade/policies';
import { valuesEqualWithKeyOrder } from '@colonnade/value';
import { createFieldError } from '../estate/field-error.ts';
import type { PillarRecordChange } from '../estate/pipeline-types.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';

type Deps = {
  store: Pick<EstateStore, 'pickPillars'>;
  schemas: Pick<SchemaEngine, 'findViolations'>;
  caller: string;
  /** Whether the error's reader may see every directive. */
  namesDirectives: boolean;
};

const DIRECTIVE_NAMES = { from: 'directive/', upTo: 'directive/\u{10ffff}', begins: 'directive/' };
const MAX_LISTED_DIRECTIVES = 5;

/**
 * Returns an error if an enabled directive doesn't fit a technique's new schema, because nothing checks parameters on
 * their way to a minion. It ignores all other changes.
 * @param changes everything that is written together with the technique, which may include its directives
 */
export async function findSchemaMisfit(
  { store, schemas, caller, namesDirectives }: Deps,
  { before, after }: PillarRecordChange,
  changes: readonly PillarRecordChange[],
): Promise<ColonnadeError | undefined> {
  if (after?.pillarenv !== rootTarget.pillarenv || !after.name.startsWith('technique/')) return undefined;
  const technique = parseDefinition(after);
  if (technique?.kind !== 'technique') return undefined;
  const schema = technique.parameters;
  if (schema === undefined) return undefined;
  const earlier = before?.pillarenv === after.pillarenv ? parseDefinition(before) : undefined;
  const earlierSchema =
    earlier?.kind === 'technique' && earlier.id === technique.id ? earlier.parameters : undefined;
  if (valuesEqualWithKeyOrder(earlierSchema ?? null, schema)) return undefined;

  const stored = await store.pickPillars({
    tgtType: ['root', 'collection', 'minion', 'task'],
    name: DIRECTIVE_NAMES,
  });
  const replaced = new Set(changes.flatMap((change) => (change.before ? formatPlace(change.before) : [])));
  const pillars = [
    ...stored.filter((pillar) => !replaced.has(formatPlace(pillar))),
    ...changes.flatMap((change) => change.after ?? []),
  ];
  const misfits: string[] = [];
  for (const pillar of pillars) {
    const directive = parseDefinition(pillar);
    if (
      directive?.kind !== 'directive' ||
      directive.technique !== technique.id ||
      directive.enabled === false
    )
      continue;
    const [violation] = await schemas.findViolations(caller, schema, directive.parameters ?? {});
    if (violation === undefined) continue;
    misfits.push(`${formatPlace(pillar)} (${`${violation.path} ${violation.message}`.trim()})`);
    if (misfits.length === MAX_LISTED_DIRECTIVES) break;
  }
  if (misfits.length === 0) return undefined;
  const rejected = namesDirectives ? misfits.join(', ') : 'an enabled directive';
  return createFieldError(
    'value.parameters',
    `the new schema of ${after.name} rejects ${rejected}. Change the directives first, or give the technique a new version`,
  );
}

function parseDefinition(pillar: PillarRecordChange['after']) {
  const definition =
    pillar && !pillar.isSecret ? parsePolicyDefinition(pillar.name, pillar.value) : undefined;
  return typeof definition === 'object' ? definition : undefined;
}

function formatPlace({ name, pillarenv }: { name: string; pillarenv: string }): string {
  return `${name} in ${pillarenv}`;
}
