import type { OperationResponse } from '@colonnade/api-client';
import { formatQuantity } from '@colonnade/contracts';
import { outlineToYaml, valueToYaml } from '@colonnade/value';
import type { RecordDescription } from '../terminal/record-description.ts';
import { formatPillarValue, type Pillar, SECRECY_COLUMN, TARGET_COLUMN } from '../terminal/results.ts';
import { formatAgeAndTime, formatDuration } from '../terminal/times.ts';

type Version = OperationResponse<'GET /pillars/:pid/versions/:tick'>;

/** A longer value is shown as YAML. */
const MAX_INLINE_CHARS = 64;

export function describePillar(pillar: Pillar): RecordDescription {
  const { created_at, updated_at } = pillar;
  return describeValue(pillar, {
    changed: updated_at === created_at ? undefined : formatAgeAndTime(updated_at, pillar.updated_by),
    created: formatAgeAndTime(created_at, pillar.created_by),
    pid: pillar.pid,
  });
}

export function describePillarVersion(version: Version): RecordDescription {
  const { op, clock, at, by, reason, emergency, purged } = version;
  return describeValue(version, {
    ...(purged && { value: '(purged)' }),
    change: `${op}, at clock ${clock}`,
    made: formatAgeAndTime(at, by),
    reason,
    emergency,
  });
}

function describeValue(
  pillar: Pillar | Version,
  extraFields: RecordDescription['fields'],
): RecordDescription {
  const { name, value, outline, hidden } = pillar;
  const inline = formatPillarValue({ ...pillar, hidden: false });
  const isShort = inline.length <= MAX_INLINE_CHARS;
  const fields = {
    pillar: name,
    target: TARGET_COLUMN.format(pillar),
    value: isShort ? inline : undefined,
    secret: SECRECY_COLUMN.format(pillar),
    hidden: hidden || undefined,
    ...extraFields,
  };
  if (isShort) return { fields };
  return { fields, blocks: { value: outline === undefined ? valueToYaml(value) : outlineToYaml(outline) } };
}

export function describeRetention({
  keep_versions,
  keep_days,
  run_ms,
}: OperationResponse<'GET /history/retention'>): RecordDescription {
  return {
    fields: {
      'versions kept': keep_versions ?? 'no limit',
      'kept for': keep_days === null ? 'no limit' : formatQuantity(Number(keep_days), 'day'),
      runs: Number(run_ms) === 0 ? 'only on request' : `every ${formatDuration(Number(run_ms))}`,
    },
  };
}
