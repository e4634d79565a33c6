import type { PillarView } from '@colonnade/contracts';
import { showName, type Value } from '@colonnade/value/json';
import { ApiError, hasStatus } from '../api/client.ts';
import { saveOutline, saveValue } from '../api/pillars.ts';

/** A value that is not saved, and the version it is meant to replace. */
export type Change = { pillar: PillarView; value: Value; asOutline?: { hidden: boolean } };

/** @throws as `write`, 412 if there is a newer version, 404 if the pillar is gone */
export async function saveChange({ pillar, value, asOutline }: Change, reason: string): Promise<PillarView> {
  try {
    return await (asOutline
      ? saveOutline(pillar, value, reason, asOutline.hidden)
      : saveValue(pillar, value, reason));
  } catch (thrown) {
    if (!hasStatus(thrown, 404)) throw thrown;
    throw new ApiError(
      404,
      `${showName(pillar.name)} is gone. Open its draft from the top bar to see what you can do`,
    );
  }
}
