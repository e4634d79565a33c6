import { ColonnadeError } from '@colonnade/contracts';
import type { Kek, Keys } from './envelope.ts';

/** One key that is configured, or none: without one every seal and open says so. */
export function fixedKeys(kek: Kek | undefined): Keys {
  const active = () => {
    if (kek === undefined) throw keyNotConfigured();
    return kek;
  };
  return { active, find: (kid) => (kek?.kid === kid ? kek : undefined), prepare: async () => {} };
}

/** The error of every seal and open while no KEK is configured (Salt.Box's PillarEncryptionKeyNotConfiguredException). */
function keyNotConfigured(): ColonnadeError {
  return new ColonnadeError(
    'key_not_configured',
    'PillarEncryptionKeyNotConfigured: the KMS has no key: set KMS_ROOT_KEY_FILE, or PILLARS_KEK_FILE',
  );
}
