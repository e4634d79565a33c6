// Carries a plan's facts about secrets over to its proposal and to the history.
import { clipText, type Plan } from '@colonnade/contracts';
import type { Person } from '../auth/person.ts';
import type { FileSecrets } from '../estate/pipeline-types.ts';
import type { Origin } from './comparison.ts';
import { idOf, keepsValue } from './secret-markers.ts';

const MOST_REUSED = 100;
const MOST_NAME_CHARS = 200;

export function summarizeSecrets({ outcome }: Plan, origins: readonly Origin[]): FileSecrets | undefined {
  if (outcome?.secrets === undefined) return undefined;
  const suppliers = suppliersOf(origins);
  return {
    secrets: outcome.secrets,
    secrets_more: outcome.secrets_more,
    suppliers: [...new Map(suppliers.map((one) => [JSON.stringify(one), one])).values()],
    reused: origins
      .filter(
        ({ op, at, marker }) => op !== 'keep' && at.tag === '!generate' && keepsValue(marker, at.marker),
      )
      .slice(0, MOST_REUSED)
      .map(({ marker }) => idOf(marker)),
  };
}

function suppliersOf(origins: readonly Origin[]): Person[] {
  return origins.flatMap((one) => ('supplier' in one ? (one.supplier ?? []) : []));
}

export function nameSuppliers(secrets: Pick<FileSecrets, 'suppliers'> | undefined): string[] {
  return [...new Set(secrets?.suppliers.map(({ tokens: [own] }) => own.sub))];
}

/** Adds the new and restored secrets to a write's reason, because the history shows only an update by its author. */
export function withSecrets(reason: string, origins: readonly Origin[]): string {
  const parts = (['take', 'restore'] as const).flatMap((op) => {
    const some = origins.filter((one) => one.op === op);
    if (some.length === 0) return [];
    const noun = op === 'take' ? 'secret' : 'restored secret';
    const names = nameSuppliers({ suppliers: suppliersOf(some) });
    const from = names.length === 0 ? '' : ` from ${clipText(names.join(' and '), MOST_NAME_CHARS)}`;
    // Naming the suppliers of only some of the secrets would attribute the others to them.
    const isPartly = from !== '' && suppliersOf(some).length < some.length;
    return `${some.length === 1 ? `a ${noun}` : `${noun}s`}${isPartly ? ', some' : ''}${from}`;
  });
  return parts.length === 0 ? reason : `${reason}, with ${parts.join(' and ')}`;
}
