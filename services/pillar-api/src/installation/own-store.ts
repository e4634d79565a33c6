import type { Bus } from '@colonnade/bus';
import { ColonnadeError, kmsDescribeInstallation, LOST_DATA_PAGE, startCall } from '@colonnade/contracts';
import { type EstateLocation, readStoreInstallationId } from '@colonnade/estate-store';

const KMS_TIMEOUT_MS = 10_000;

/**
 * Refuses a store that neither the streams nor the keyring know. This check precedes a migration, which would lock the
 * store's own installation out of it.
 * @throws ColonnadeError `misconfigured`, or a retryable one if NATS or crypto-kms doesn't answer
 */
export async function requireOwnStore(location: EstateLocation, bus: Bus): Promise<void> {
  const id = await readStoreInstallationId(location);
  if (id === (await bus.readInstallationMark())?.installation) return;
  const keyring = await bus.request(kmsDescribeInstallation, {}, startCall(KMS_TIMEOUT_MS));
  // A store from before installations had IDs can't be the one that this keyring has already seen.
  if (id === undefined ? !keyring.has_store : id === keyring.installation) return;
  const owner = id === undefined ? 'an older installation' : `the installation ${id}`;
  throw new ColonnadeError(
    'misconfigured',
    `the store was not migrated, because it belongs to ${owner}, but the keyring belongs to ${keyring.installation}. Check STORE_URL. If no other installation uses this store, start pillar-api once with STORE_RESTORED=true. See ${LOST_DATA_PAGE}`,
  );
}
