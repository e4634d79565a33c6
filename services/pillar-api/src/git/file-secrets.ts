// Carries a plan's facts about secrets over to its proposal and to the history.
import { clipText, type Plan } from '@colonnade/contracts';
import type { Person } from '../auth/person.ts';
import type { PlanSecretsSummary } from '../estate/pipeline-types.ts';
import type { SecretOrigin } from './comparison.ts';
import { getSecretId, keepsGeneratedValue } from './secret-markers.ts';

const MAX_REUSED = 100;
const MAX_NAME_CHARS = 200;

export function summarizePlanSecrets(
  { outcome }: Plan,
  origins: readonly SecretOrigin[],
): PlanSecretsSummary | undefined {
  if (outcome?.secrets === undefined) return undefined;
  const suppliers = listSuppliers(origins);
  return {
    secrets: outcome.secrets,
    secrets_more: outcome.secrets_more,
    suppliers: [...new Map(suppliers.map((supplier) => [JSON.stringify(supplier), supplier])).values()],
    reused: origins
      .filter(
        ({ op, at, marker }) =>
          op !== 'keep' && at.tag === '!generate' && keepsGeneratedValue(marker, at.marker),
      )
      .slice(0, MAX_REUSED)
      .map(({ marker }) => getSecretId(marker)),
  };
}

function listSuppliers(origins: readonly SecretOrigin[]): Person[] {
  return origins.flatMap((origin) => ('supplier' in origin ? (origin.supplier ?? []) : []));
}

export function listSecretSupplierNames(
  secrets: Pick<PlanSecretsSummary, 'suppliers'> | undefined,
): string[] {
  return [...new Set(secrets?.suppliers.map(({ tokens: [ownToken] }) => ownToken.sub))];
}

/** Adds the new and restored secrets to a write's reason, because the history shows only an update by its author. */
export function addSecretsToReason(reason: string, origins: readonly SecretOrigin[]): string {
  const phrases = (['take', 'restore'] as const).flatMap((op) => {
    const matching = origins.filter((origin) => origin.op === op);
    if (matching.length === 0) return [];
    const noun = op === 'take' ? 'secret' : 'restored secret';
    const names = listSecretSupplierNames({ suppliers: listSuppliers(matching) });
    const from = names.length === 0 ? '' : ` from ${clipText(names.join(' and '), MAX_NAME_CHARS)}`;
    // Naming the suppliers of only some of the secrets would attribute the others to them.
    const isPartial = from !== '' && listSuppliers(matching).length < matching.length;
    return `${matching.length === 1 ? `a ${noun}` : `${noun}s`}${isPartial ? ', some' : ''}${from}`;
  });
  return phrases.length === 0 ? reason : `${reason}, with ${phrases.join(' and ')}`;
}
