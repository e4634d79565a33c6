import { X509Certificate } from 'node:crypto';
import { type GeneratedValueRecipe, type PillarContext, parseEnv } from '@colonnade/contracts';
import { buildMinionNameFacts, fillCertificateRecipeNames } from '@colonnade/merge';
import {
  isMapping,
  orderedEntries,
  stringifyCanonical,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { buildGenerateMarker, getGeneratedState, getRecipe, mapMarkers } from '@colonnade/value/outline';

/**
 * Manages the state of a `!generate` that holds a value: `made_at`, `current` and optionally `previous`. A certificate
 * also has `renew_at` and `expires_at`. Times are ISO 8601 strings.
 */

/** Returns the marker with these state fields changed. Undefined removes a field. */
export function updateMarkerState(
  marker: ValueObject,
  changes: Record<string, Value | undefined>,
): ValueObject {
  const members = new Map([...orderedEntries(getGeneratedState(marker) ?? {}), ...Object.entries(changes)]);
  const definedMembers = [...members].filter((member): member is [string, Value] => member[1] !== undefined);
  return buildGenerateMarker(getRecipe(marker), toOrderedObject(definedMembers));
}

/**
 * Clears the marker's current value to make room for the next. It becomes `previous` only if the recipe asks for that.
 */
export function retireGeneratedValue(marker: ValueObject, dropsPrevious = false): ValueObject {
  const keepsPrevious = getRecipe(marker).previous === true && !dropsPrevious;
  return updateMarkerState(marker, {
    current: undefined,
    previous: keepsPrevious ? getGeneratedState(marker)?.current : undefined,
  });
}

/** Fills these markers in the outline with the values that crypto-kms has just generated. */
export function fillGeneratedValues(
  outline: Value,
  markers: readonly ValueObject[],
  generatedValues: readonly Value[],
): Value {
  const nowMs = Date.now();
  return mapMarkers(outline, ({ marker }) => {
    const current = generatedValues[markers.indexOf(marker)];
    if (current === undefined) return marker;
    return updateMarkerState(marker, {
      made_at: new Date(nowMs).toISOString(),
      ...computeCertificateTimes(current, nowMs),
      current,
    });
  });
}

/**
 * Returns a certificate's renewal and expiration times. Renewal is randomized to spread out certificates that were
 * issued together.
 */
function computeCertificateTimes(current: Value, nowMs: number): Record<string, string> {
  if (!isMapping(current) || typeof current.cert !== 'string') return {};
  const expiry = new X509Certificate(current.cert).validToDate;
  const renewMs = nowMs + (expiry.getTime() - nowMs) * (1 / 2 + Math.random() / 6);
  return { renew_at: new Date(renewMs).toISOString(), expires_at: expiry.toISOString() };
}

/** Whether two markers ask for different certificates. Other recipe changes take effect at the next rotation. */
export function isDifferentCertificateRecipe(a: ValueObject, b: ValueObject): boolean {
  const toCertificateKey = (marker: ValueObject) => {
    const { ca = null, names = null, valid = null } = getRecipe(marker);
    return stringifyCanonical([ca, names, valid]);
  };
  return toCertificateKey(a) !== toCertificateKey(b);
}

/**
 * Returns the recipe to send to crypto-kms for a value in this scope.
 * @throws ColonnadeError `value_invalid`
 */
export function resolveRecipeForScope(
  recipe: GeneratedValueRecipe,
  { pillarenv }: Pick<PillarContext, 'pillarenv'>,
): GeneratedValueRecipe {
  const env = parseEnv(pillarenv);
  return fillCertificateRecipeNames(
    recipe,
    env.kind === 'minion' ? buildMinionNameFacts(env.master, env.minionId) : undefined,
  );
}
