// Schemas are checked against the secrets that a request brings, because its sender knows them already. They never see
// a stored secret, or somebody could guess it by trying schemas.
import {
  ENC_MARKER,
  isWholeSecret,
  joinOutline,
  type PillarContext,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { getMarkerContent, mapMarkers } from '@colonnade/value/outline';

/** The plaintext of a whole secret, or of the new secret fields of an outline. */
type SubmittedSecret = { whole: Value } | { fields: readonly { id: string; value: Value }[] };
type Address = Pick<PillarContext, 'pillarenv' | 'name'>;

export type SubmittedSecrets = ReturnType<typeof createSubmittedSecrets>;

/** Holds the secrets of one request, for as long as the request lasts. */
export function createSubmittedSecrets() {
  const secrets = new Map<string, SubmittedSecret>();
  const revealed = new WeakMap<PillarRecord, PillarRecord>();
  const toKey = ({ pillarenv, name }: Address) => `${pillarenv}\0${name}`;
  return {
    add(pillar: Address, secret: SubmittedSecret): void {
      if ('whole' in secret || secret.fields.length > 0) secrets.set(toKey(pillar), secret);
    },
    isEmpty: () => secrets.size === 0,
    /** @param layer as it is after the change */
    reveal(layer: PillarRecord): PillarRecord {
      const secret = secrets.get(toKey(layer));
      return secret ? revealed.getOrInsertComputed(layer, () => withPlaintext(layer, secret)) : layer;
    },
  };
}

function withPlaintext(layer: PillarRecord, secret: SubmittedSecret): PillarRecord {
  if ('whole' in secret)
    return isWholeSecret(layer) ? { ...layer, isSecret: false, value: secret.whole } : layer;
  const outline = readOutline(layer.value);
  if (outline === undefined) return layer;
  const fields = new Map<Value, Value>(secret.fields.map(({ id, value }) => [id, value]));
  const value = mapMarkers(outline.value, ({ tag, marker }) =>
    tag === '!sealed' ? (fields.get(getMarkerContent(marker)) ?? marker) : marker,
  );
  return { ...layer, value: joinOutline({ [ENC_MARKER]: null }, { ...outline, value }) };
}
