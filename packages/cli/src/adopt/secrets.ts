import type { KeyObject } from 'node:crypto';
import { ColonnadeError, ENC_MARKER } from '@colonnade/contracts';
import type { SaltBoxPillar } from '@colonnade/estate-store/salt-box';
import { fixedKeys, openValue } from '@colonnade/keyring';
import { isMapping, type Value } from '@colonnade/value';
import type { Finding } from './ledger.ts';

/** Some versions of Salt.Box put a word before the place, and still call the format version 1. */
const AAD_PREFIXES = ['', 'pillars:'];

type Opened = { value: Value; wasEncrypted: boolean } | Pick<Finding, 'verdict' | 'why'>;

/** The value that Salt.Box gives to minions. Salt.Box decrypts by the form of a value, whatever `is_secret` says. */
export function openPillar(pillar: SaltBoxPillar, key: KeyObject | undefined): Opened {
  const { tgtType, tgtId, pillarenv, name, value } = pillar;
  if (value === undefined) return { verdict: 'misfit', why: 'its value has a type that JSON lacks' };
  const envelope = isMapping(value) ? (value[ENC_MARKER] ?? null) : null;
  if (!isMapping(envelope)) return { value, wasEncrypted: false };
  if (key === undefined) return { verdict: 'unreadable', why: 'it is encrypted: give --key-file' };
  // Salt.Box has one key. Its name only takes part in the AAD.
  const keys = fixedKeys({ kid: typeof envelope.kid === 'string' ? envelope.kid : '', key });
  for (const prefix of AAD_PREFIXES) {
    try {
      const aad = `${prefix}${tgtType}:${tgtId}:${pillarenv}:${name}`;
      return { value: openValue(keys, aad, value), wasEncrypted: true };
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      if (thrown.code === 'value_invalid') return { verdict: 'unreadable', why: thrown.message };
      // The key was right, but Python also writes NaN and integers of any size.
      if (thrown.message.includes('stored exactly')) return { verdict: 'misfit', why: thrown.message };
    }
  }
  return { verdict: 'unreadable', why: 'it does not decrypt with this key' };
}
