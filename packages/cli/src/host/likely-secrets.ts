import type { Value } from '@colonnade/value';
import { isScalarTag, mapMarkers, type Step, sealScalars } from '@colonnade/value/outline';
import type { Output } from '../terminal/output.ts';
import { askYesOrNo, canAsk } from '../terminal/prompt.ts';

type Imported = { kind?: unknown; name?: unknown; value?: unknown; outline?: unknown; is_secret?: unknown };

const SECRET_NAME = /passw|passphrase|secret|token|(?:^|[^a-z]|api|private)(?:key|pass|pwd)$/iu;
const MOST_NAMED = 20;

/**
 * Finds plain pillars whose name, or a key in whose value, sounds like a secret. It asks a person about each name, and sets
 * `is_secret` in the chosen records, or seals their outlines. A script, a dry run and a long list get a warning instead.
 * @param how what makes them secrets, for the warning
 */
export async function reviewSecrets(
  out: Pick<Output, 'note'>,
  records: readonly Imported[],
  options: { yes: boolean; 'dry-run': boolean },
  how: string,
): Promise<void> {
  const likely = records.filter(
    (one) =>
      one.kind === 'pillar' && one.is_secret !== true && soundsSecret(String(one.name), readablePart(one)),
  );
  const byName = Map.groupBy(likely, ({ name }) => name);
  if (byName.size === 0) return;
  if (options.yes || options['dry-run'] || !canAsk() || byName.size > MOST_NAMED) {
    const names = [...byName.keys()].slice(0, MOST_NAMED).join(', ');
    const more = byName.size > MOST_NAMED ? ` and ${byName.size - MOST_NAMED} more` : '';
    return out.note(
      `warning: these pillars may hold secrets, and would be stored readable: ${names}${more}. To encrypt them, ${how}`,
    );
  }
  for (const [name, pillars] of byName) {
    const isSecret = await askYesOrNo(`${name} may hold a secret. Encrypt it`);
    for (const pillar of pillars) {
      if (pillar.outline === undefined) pillar.is_secret = isSecret;
      else if (isSecret) pillar.outline = sealScalars(pillar.outline as Value);
    }
  }
}

/** The value of a record, with null for each marked field. */
function readablePart({ value, outline }: Imported): unknown {
  if (outline === undefined) return value;
  return mapMarkers(outline as Value, ({ tag, marker }) => (isScalarTag(tag) ? marker : null));
}

function holdsData(value: unknown): boolean {
  if (typeof value !== 'object') return typeof value !== 'boolean';
  return value !== null && Object.values(value).some(holdsData);
}

function soundsSecret(key: string, value: unknown): boolean {
  return suspectedIn(key, value).length > 0;
}

/** The paths in an outline whose last key sounds like a secret, and that lead to plain data. `*` is a list's item. */
export function suspectedPaths(name: string, outline: Value): Step[][] {
  return suspectedIn(name, readablePart({ outline }));
}

function suspectedIn(key: string, value: unknown): Step[][] {
  if (value === null || !holdsData(value)) return [];
  if (SECRET_NAME.test(key)) return [[]];
  if (typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([step, member]) =>
    suspectedIn(step, member).map((path) => [Array.isArray(value) ? '*' : step, ...path]),
  );
}
