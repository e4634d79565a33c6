import type { Answer } from '@colonnade/api-client';
import { quantity } from '@colonnade/contracts';
import { outlineToYaml, valueToYaml } from '@colonnade/value';
import { type Pillar, SECRET_COLUMN, TARGET_COLUMN, valueText } from '../terminal/answers.ts';
import type { Description } from '../terminal/description.ts';
import { durationText, timeText } from '../terminal/times.ts';

type Version = Answer<'GET /pillars/:pid/versions/:tick'>;

/** A longer value is shown as YAML. */
const MAX_INLINE_CHARS = 64;

export function describePillar(pillar: Pillar): Description {
  const { created_at, updated_at } = pillar;
  return describeValue(pillar, {
    changed: updated_at === created_at ? undefined : timeText(updated_at, pillar.updated_by),
    created: timeText(created_at, pillar.created_by),
    pid: pillar.pid,
  });
}

export function describeVersion(version: Version): Description {
  const { op, clock, at, by, reason, emergency, purged } = version;
  return describeValue(version, {
    ...(purged && { value: '(purged)' }),
    change: `${op}, at clock ${clock}`,
    made: timeText(at, by),
    reason,
    emergency,
  });
}

function describeValue(pillar: Pillar | Version, extraFields: Description['fields']): Description {
  const { name, value, outline, hidden } = pillar;
  const inline = valueText({ ...pillar, hidden: false });
  const isShort = inline.length <= MAX_INLINE_CHARS;
  const fields = {
    pillar: name,
    target: TARGET_COLUMN.of(pillar),
    value: isShort ? inline : undefined,
    secret: SECRET_COLUMN.of(pillar),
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
}: Answer<'GET /history/retention'>): Description {
  return {
    fields: {
      'versions kept': keep_versions ?? 'no limit',
      'kept for': keep_days === null ? 'no limit' : quantity(Number(keep_days), 'day'),
      runs: Number(run_ms) === 0 ? 'only on request' : `every ${durationText(Number(run_ms))}`,
    },
  };
}
