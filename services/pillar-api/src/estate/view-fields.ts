// How stored fields appear in responses, exports and events.
import { readOutline, SECRET_MASK, toIsoTime } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';

/** The only place where a secret's value is replaced with the mask. */
export function toDisplayValue(pillar: Pick<PillarRecord, 'value' | 'isSecret'>): Value {
  return pillar.isSecret ? SECRET_MASK : pillar.value;
}

/** Returns the `outline` and `hidden` fields of a pillar that has an outline. Outlines never contain secrets. */
export function toOutlineFields({ value }: Pick<PillarRecord, 'value'>): {
  outline?: Value;
  hidden?: boolean;
} {
  const outline = readOutline(value);
  return outline === undefined ? {} : { outline: outline.value, hidden: outline.hidden };
}

/** Returns the content that a response shows for a pillar, for measuring page size. */
export function toDisplayContent(pillar: Pick<PillarRecord, 'value' | 'isSecret'>): Value {
  return readOutline(pillar.value)?.value ?? toDisplayValue(pillar);
}

export function toOptionalIsoTime(epochMs: number | undefined): string | null {
  return epochMs === undefined ? null : toIsoTime(epochMs);
}

/** Returns a master's `serve` field, which is omitted unless somebody has chosen it. */
export function toServeField(serve: 'live' | 'generation' | undefined): { serve?: 'live' | 'generation' } {
  return serve === undefined ? {} : { serve };
}
