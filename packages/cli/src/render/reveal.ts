import { setTimeout } from 'node:timers/promises';
import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { toOrderedObject, type Value } from '@colonnade/value';
import { formatFieldPath, getGeneratedValue, listSealedFields, mapMarkers } from '@colonnade/value/outline';

const RETRY_MS = 1000;
/** The rate limit counts requests per minute, so a refusal that lasts two minutes has another cause. */
const MAX_RETRIES = 120;

type Options = {
  signal: AbortSignal;
  /** Called for each reveal. A pillar needs one reveal per secret field. */
  onReveal(): void;
  /** Called before each wait for the rate limit. */
  onWait(): void;
  retryMs?: number;
};

/**
 * Returns a secret's plaintext in the form that the merge needs: the whole value, or the secret fields by ID. These are
 * ordinary reveals, so each one is audited and appears in `exposure`.
 * @throws ColonnadeError `conflict` if the pillar has changed since it was read | `rate_limited`
 */
export async function revealPillar(
  api: TypedApiClient,
  pillar: PillarRecord,
  { signal, onReveal, onWait, retryMs = RETRY_MS }: Options,
): Promise<Value> {
  const reveal = async (field?: string, retries = MAX_RETRIES): Promise<Value> => {
    try {
      const { value, clock } = await api.call('POST /pillars/:pid/reveal', {
        params: { pid: pillar.pid },
        query: { field },
      });
      onReveal();
      if (Number(clock) === pillar.tick) return value;
    } catch (error) {
      if (!(error instanceof ColonnadeError) || error.code !== 'rate_limited' || retries === 0) throw error;
      onWait();
      await setTimeout(retryMs, undefined, { signal });
      return reveal(field, retries - 1);
    }
    throw new ColonnadeError(
      'conflict',
      `${pillar.name} in ${pillar.pillarenv} changed while the tree was being rendered. Run the command again.`,
    );
  };
  const outline = readOutline(pillar.value);
  if (outline === undefined) return reveal();
  const delivered = mapMarkers(
    outline.value,
    ({ tag, marker }) => (tag === '!generate' && getGeneratedValue(marker)) || marker,
  );
  // Ask for each field by itself, because a response with several may be either a plain value or an outline.
  const fields = new Map<string, Value>();
  for (const { id, path } of listSealedFields(delivered))
    if (!fields.has(id)) fields.set(id, await reveal(formatFieldPath(path) || undefined));
  return toOrderedObject(fields);
}
