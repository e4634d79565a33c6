import type { KeyObject } from 'node:crypto';
import { ColonnadeError, ENC_MARKER } from '@colonnade/contracts';
import type { SaltBoxPillar } from '@colonnade/estate-store/salt-box';
import { createFixedKeys, openValue, UnstorableValue } from '@colonnade/keyring';
import { isMapping, type Value } from '@colonnade/value';
import type { OmittedDocument } from './ledger.ts';

/** Some versions of Salt.Box add a prefix to the AAD but still call the format version 1. */
const AAD_PREFIXES = ['', 'pillars:'];

type DecryptResult = { value: Value; wasEncrypted: boolean } | Pick<OmittedDocument, 'verdict' | 'why'>;

/**
 * Returns the value that Salt.Box gives to minions. Salt.Box decrypts anything that looks encrypted, regardless of
 * `is_secret`.
 */
export function decryptSaltBoxPillar(pillar: SaltBoxPillar, key: KeyObject | undefined): DecryptResult {
  const { tgtType, tgtId, pillarenv, name, value } = pillar;
  if (value === undefined)
    return { verdict: 'misfit', why: 'its value has a type that JSON does not support' };
  const envelope = isMapping(value) ? (value[ENC_MARKER] ?? null) : null;
  if (!isMapping(envelope)) return { value, wasEncrypted: false };
  if (key === undefined) return { verdict: 'unreadable', why: 'it is encrypted: add --key-file' };
  // Salt.Box has only one key, so the key ID matters only as part of the AAD.
  const keys = createFixedKeys({ kid: typeof envelope.kid === 'string' ? envelope.kid : '', key });
  for (const prefix of AAD_PREFIXES) {
    try {
      const aad = `${prefix}${tgtType}:${tgtId}:${pillarenv}:${name}`;
      return { value: openValue(keys, aad, value), wasEncrypted: true };
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      if (error.code === 'value_invalid') return { verdict: 'unreadable', why: error.message };
      // The key was right, but Python can also write NaN and arbitrarily large integers.
      if (error instanceof UnstorableValue) return { verdict: 'misfit', why: error.message };
    }
  }
  return { verdict: 'unreadable', why: 'it does not decrypt with this key' };
}
