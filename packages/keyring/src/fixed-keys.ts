import { ColonnadeError } from '@colonnade/contracts';
import type { Kek, KekProvider } from './envelope.ts';

/** Wraps a single configured key. If there is none, encrypting and decrypting fail with `key_not_configured`. */
export function createFixedKeys(kek: Kek | undefined): KekProvider {
  const active = () => {
    if (kek === undefined) throw createKeyNotConfiguredError();
    return kek;
  };
  return { active, find: (kid) => (kek?.kid === kid ? kek : undefined), prepare: async () => {} };
}

/** The equivalent of Salt.Box's PillarEncryptionKeyNotConfiguredException. */
function createKeyNotConfiguredError(): ColonnadeError {
  return new ColonnadeError(
    'key_not_configured',
    'PillarEncryptionKeyNotConfigured: the KMS has no key: set KMS_ROOT_KEY_FILE, or PILLARS_KEK_FILE',
  );
}
