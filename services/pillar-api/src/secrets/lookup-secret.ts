// A value that is sent for a name under `colonnade_secret/` is hidden and encrypted, however the client marked it.
// pipeline/checks/lookup-storage.ts refuses every write that this can't convert.
import {
  getLookupName,
  hasEncMarker,
  isLookupSecret,
  listReadableScalars,
  type ReadableScalar,
} from '@colonnade/contracts';
import { assertValidOutline } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import { markScalarsSecret, valueToOutline } from '@colonnade/value/outline';
import { omitStoredScalars } from './readable.ts';

type SentContent = { value?: Value | undefined; outline?: Value | undefined; hidden?: boolean | undefined };

/**
 * Returns the content to store, or undefined to take it as it was sent. A stored pillar that is visible is hidden only
 * on request, because its minions would lose it.
 * @throws ColonnadeError `value_invalid`
 */
export function toLookupSecretContent(
  name: string,
  stored: { value?: Value } | undefined,
  { value, outline, hidden }: SentContent,
): { outline: Value; hidden: true } | undefined {
  if (getLookupName(name) === undefined || (value === undefined) === (outline === undefined))
    return undefined;
  if (value !== undefined && hasEncMarker(value)) return undefined;
  const before = stored && { name, value: stored.value ?? null, isSecret: true };
  if (before !== undefined && !(hidden ?? isLookupSecret(before))) return undefined;
  const sent = outline === undefined ? valueToOutline(value ?? null) : outline;
  assertValidOutline(sent);
  const hasPlainValues = listNewPlainValues(sent, before).length > 0;
  return { outline: hasPlainValues ? markScalarsSecret(sent) : sent, hidden: true };
}

/**
 * Lists the values that an outline would add to a lookup secret unencrypted. The text around a reference stays readable.
 * @param stored its readable values may stay, but only if it is already a lookup secret
 */
export function listNewPlainValues(
  outline: Value,
  stored: Parameters<typeof isLookupSecret>[0] | undefined,
): ReadableScalar[] {
  return omitStoredScalars(
    listReadableScalars(outline).filter(({ hasReferences }) => !hasReferences),
    stored && isLookupSecret(stored) ? stored : undefined,
  );
}
