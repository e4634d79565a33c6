// How stored fields appear in answers, exports and events.
import { readOutline, SECRET_MASK } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';

/** The one place where a secret's value becomes the mask. */
export function shownValue(pillar: Pick<PillarRecord, 'value' | 'isSecret'>): Value {
  return pillar.isSecret ? SECRET_MASK : pillar.value;
}

/** The fields `outline` and `hidden` of a pillar that has an outline. It holds no secret. */
export function outlineFields({ value }: Pick<PillarRecord, 'value'>): { outline?: Value; hidden?: boolean } {
  const outline = readOutline(value);
  return outline === undefined ? {} : { outline: outline.value, hidden: outline.hidden };
}

/** What an answer shows of a pillar, for the size of a page. */
export function shownContent(pillar: Pick<PillarRecord, 'value' | 'isSecret'>): Value {
  return readOutline(pillar.value)?.value ?? shownValue(pillar);
}

export function viewTime(epochMs: number): string {
  return new Date(epochMs).toISOString();
}

export function viewOptionalTime(epochMs: number | undefined): string | null {
  return epochMs === undefined ? null : viewTime(epochMs);
}

/** The field `serve` of a master. `live` is left out everywhere, so that earlier programs see nothing new. */
export function serveField(serve: 'live' | 'generation' | undefined): { serve?: 'generation' } {
  return serve === 'generation' ? { serve } : {};
}
