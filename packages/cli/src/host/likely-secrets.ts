import { formatShortList } from '@colonnade/contracts/short-list';
import type { Value } from '@colonnade/value';
import { isScalarTag, mapMarkers, markScalarsSecret, type PathStep } from '@colonnade/value/outline';
import type { Output } from '../terminal/output.ts';
import { askYesOrNo, canAsk } from '../terminal/prompt.ts';
import { looksSecret } from './secret-guess.ts';

type ImportedRecord = {
  kind?: unknown;
  name?: unknown;
  value?: unknown;
  outline?: unknown;
  is_secret?: unknown;
};
type SuspectedScalar = { steps: PathStep[]; exactSteps: PathStep[]; text: string };

const MAX_NAMES_LISTED = 20;

/**
 * Finds plain pillars that seem to contain a secret, and asks the user about each name. Sets `is_secret` on the chosen
 * records, or seals their outlines. For scripts, dry runs and long lists, it prints a warning instead.
 * @param advice tells the user how to mark them as secrets, for the warning
 */
export async function promptToMarkSecrets(
  out: Pick<Output, 'note'>,
  records: readonly ImportedRecord[],
  options: { yes: boolean; 'dry-run': boolean },
  advice: string,
): Promise<void> {
  const likelySecrets = records.filter(
    (record) =>
      record.kind === 'pillar' &&
      record.is_secret !== true &&
      collectSuspects([String(record.name)], toReadableValue(record)).length > 0,
  );
  const byName = Map.groupBy(likelySecrets, ({ name }) => name);
  if (byName.size === 0) return;
  if (options.yes || options['dry-run'] || !canAsk() || byName.size > MAX_NAMES_LISTED) {
    const names = Array.from(byName.keys(), (name) => String(name ?? ''));
    return out.note(
      `warning: these pillars may hold secrets, and would be stored unencrypted: ${formatShortList(names, MAX_NAMES_LISTED)}. To encrypt them, ${advice}`,
    );
  }
  for (const [name, pillars] of byName) {
    const isSecret = await askYesOrNo(`${name} may hold a secret. Encrypt it`);
    for (const pillar of pillars) {
      if (pillar.outline === undefined) pillar.is_secret = isSecret;
      else if (isSecret) pillar.outline = markScalarsSecret(pillar.outline as Value);
    }
  }
}

/** Returns a record's value, with bytes decoded as text and non-scalar markers replaced by null. */
function toReadableValue({ value, outline }: ImportedRecord): unknown {
  if (outline === undefined) return value;
  return mapMarkers(outline as Value, ({ tag, marker }) => {
    if (!isScalarTag(tag)) return null;
    const text = String(Object.values(marker)[0]);
    return tag === '!binary' ? Buffer.from(text, 'base64').toString() : text;
  });
}

/**
 * Finds an outline's plain scalars that look like secrets. In their `steps`, `*` represents any list item, while
 * `exactSteps` has its position.
 * @param keys the path to the outline, starting with the pillar's name
 */
export function findSuspectedScalars(keys: readonly string[], outline: Value): SuspectedScalar[] {
  return collectSuspects(keys, toReadableValue({ outline }));
}

function collectSuspects(keys: readonly string[], value: unknown): SuspectedScalar[] {
  if (value === null || value === undefined) return [];
  if (typeof value !== 'object')
    return looksSecret(keys, String(value)) ? [{ steps: [], exactSteps: [], text: String(value) }] : [];
  const isList = Array.isArray(value);
  return Object.entries(value).flatMap(([key, member]) =>
    collectSuspects(isList ? keys : [...keys, key], member).map(({ steps, exactSteps, text }) => ({
      steps: [isList ? '*' : key, ...steps],
      exactSteps: [isList ? Number(key) : key, ...exactSteps],
      text,
    })),
  );
}
