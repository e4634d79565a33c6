import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, parseEnv } from '@colonnade/contracts';
import {
  describeFieldPath,
  findField,
  getGeneratedPillarName,
  getMarkerTag,
  listMarkers,
} from '@colonnade/value/outline';
import { parsePathOption } from './outline-input.ts';

/**
 * Rewrites the error from a refused reveal to suggest the command that shows a per-minion value. Returns undefined if
 * the reveal was refused for another reason.
 */
export async function toPerMinionValueError(
  api: TypedApiClient,
  pid: string,
  field: string,
  error: unknown,
): Promise<ColonnadeError | undefined> {
  if (!(error instanceof ColonnadeError) || !['conflict', 'unprocessable'].includes(error.code))
    return undefined;
  const pillar = await api.call('GET /pillars/:pid', { params: { pid } }).catch(() => undefined);
  if (pillar?.outline === undefined) return undefined;
  const { outline, name, pillarenv } = pillar;
  const keys = parsePathOption(field);
  // The path may continue into the generated value, for example to the private half of a key pair.
  const depth = keys.findIndex(
    (_, i) => getMarkerTag(findField(outline, keys.slice(0, i))?.value) === '!generate',
  );
  const outer = depth < 0 ? keys : keys.slice(0, depth);
  const inner = keys.slice(outer.length);
  const outerField = findField(outline, outer);
  const perMinionMarker = listMarkers(outerField?.value ?? null).find(
    ({ tag, marker }) => tag === '!generate' && getGeneratedPillarName(marker) !== undefined,
  );
  if (outerField === undefined || perMinionMarker === undefined) return undefined;
  const env = parseEnv(pillarenv);
  const minion = env.kind === 'minion' ? `${pillar.tgt_id} --master ${env.master}` : 'MINION --master MASTER';
  const fieldOption = inner.length === 0 ? '' : ` --field ${describeFieldPath(inner)}`;
  const command = `colonnade pillar reveal ${getGeneratedPillarName(perMinionMarker.marker)} --minion ${minion}${fieldOption}`;
  const label = describeFieldPath([...outerField.path, ...perMinionMarker.path], name);
  return new ColonnadeError(
    error.code,
    `${label} is generated for each minion: "${command}" shows its value`,
  );
}
