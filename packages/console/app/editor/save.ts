import type { PillarView } from '@colonnade/contracts';
import { formatName, type Value } from '@colonnade/value/json';
import { ApiError, isApiErrorWithStatus } from '../api/client.ts';
import { saveOutline, saveValue } from '../api/pillars.ts';

/** An unsaved value and the version that it is meant to replace. */
export type UnsavedPillarChange = { pillar: PillarView; value: Value; asOutline?: { hidden: boolean } };

/** @throws the errors of `submitWrite`; 412 if there is a newer version; 404 if the pillar was deleted */
export async function saveChange(
  { pillar, value, asOutline }: UnsavedPillarChange,
  reason: string,
): Promise<PillarView> {
  try {
    return await (asOutline
      ? saveOutline(pillar, value, reason, asOutline.hidden)
      : saveValue(pillar, value, reason));
  } catch (error) {
    if (!isApiErrorWithStatus(error, 404)) throw error;
    throw new ApiError(
      404,
      `${formatName(pillar.name)} is gone. Open its draft from the top bar to see what you can do`,
    );
  }
}
