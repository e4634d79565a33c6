import { createHash } from 'node:crypto';
import {
  ColonnadeError,
  describeKeyringMismatch,
  type ErrorCode,
  hasSameKey,
  type InstallationFault,
  type KeyringIdentity,
  LOST_DATA_PAGE,
  PILLARS_KEY_NAME,
  type StreamsMark,
} from '@colonnade/contracts';
import type { StoreMark } from './store-mark.ts';

export type Marks = {
  store: StoreMark;
  /** Undefined while crypto-kms doesn't say. */
  keyring: KeyringIdentity | undefined;
  streams: StreamsMark | undefined;
  /** Set only for a store that has secrets, if it has no installation yet or its keys may have been replaced. */
  canDecrypt?: boolean | undefined;
  /** See `isOriginalKeyring`. */
  isOriginal?: boolean;
};

const PLACES = {
  store: {
    title: 'The store is empty or belongs to another installation',
    effect: 'Writes are refused, and nothing is delivered or deleted',
    advice:
      'Check STORE_URL and its volume, put the real store back, and restart pillar-api and pillar-merger',
  },
  keyring: {
    title: 'The keyring is lost, outdated or belongs to another installation',
    effect: 'New secrets and changes to keys and credentials are refused',
    advice:
      'Check KMS_STATE_DIR and its volume (also that of NATS if KMS_STATE is "stream"), put the real keyring back, and restart crypto-kms',
  },
  streams: {
    title: 'The streams belong to another installation',
    effect: 'Events and audit records are piling up',
    advice:
      'Check NATS_URL and the volume of NATS, and put its real data back soon: pillars stop once the audit stream is full',
  },
};

const SAME_KEY_EFFECT = 'Secrets still work, but keys, CAs and credentials cannot change';

type Mismatch = { place: keyof typeof PLACES; cause: string };

/** Whether the operator has configured another KEK, which is harmless unless the store's secrets need the old one. */
export function isKekReplaced({ store: { installation, key }, keyring }: Marks): boolean {
  if (
    keyring === undefined ||
    key === undefined ||
    keyring.installation !== installation ||
    keyring.keys.length !== 1
  )
    return false;
  const isConfigured = [key, ...keyring.keys].every(({ kid }) => !kid.startsWith(`${PILLARS_KEY_NAME}-v`));
  return (
    isConfigured &&
    describeKeyringMismatch({ installation: keyring.installation, key }, keyring) !== undefined
  );
}

/** Finds the place that disagrees with the others. */
export function findMismatch(marks: Marks): Mismatch | undefined {
  const { store, keyring, streams, canDecrypt } = marks;
  const { installation } = store;
  if (installation === undefined) {
    const known =
      streams?.installation ??
      (keyring?.has_store || store.hasPredecessor ? keyring?.installation : undefined);
    if (canDecrypt === false) {
      const cause = `the keyring of the installation ${keyring?.installation} cannot decrypt the store's secrets`;
      return { place: known === keyring?.installation ? 'store' : 'keyring', cause };
    }
    if (known === undefined || canDecrypt || !store.wasEmpty || store.isImported) return undefined;
    return { place: 'store', cause: `the installation ${known} already had a store, but this one is new` };
  }
  const hasForeignStreams = streams !== undefined && streams.installation !== installation;
  const key = isKekReplaced(marks) && canDecrypt !== false ? undefined : store.key;
  const cause = keyring && describeKeyringMismatch({ installation, key }, keyring);
  if (cause !== undefined && !hasForeignStreams) return { place: 'keyring', cause };
  if (cause !== undefined && keyring?.installation !== installation) return { place: 'store', cause };
  if (!hasForeignStreams) return undefined;
  const ids = `the store belongs to the installation ${installation}, but the streams belong to ${streams.installation}`;
  return { place: 'streams', cause: cause === undefined ? ids : `${ids}, and ${cause}` };
}

/** The code covers what was found, so a setting that is left in place cannot hide a later loss. */
export function computeStartOverCode({ store, keyring, streams }: Marks): string {
  const found = [
    store.storeId,
    store.key,
    keyring?.installation,
    keyring?.keys.at(-1),
    streams?.installation,
  ];
  return createHash('sha256').update(JSON.stringify(found)).digest('hex').slice(0, 12);
}

export function describeFault(
  { place, cause }: Mismatch,
  marks: Marks,
  givenCode?: string,
): InstallationFault {
  const { title, effect, advice } = PLACES[place];
  const isKeySafe =
    place === 'keyring' && marks.keyring !== undefined && hasSameKey(marks.store, marks.keyring);
  const wrongCode = givenCode === undefined ? '' : ' The code that is set now is not the one for this loss.';
  const startOver = marks.keyring
    ? ` If it is permanently lost, restore a backup, or accept the loss by starting pillar-api with START_OVER=${computeStartOverCode(marks)}.${wrongCode}`
    : '';
  return {
    place,
    title,
    ...(isKeySafe && { has_same_key: true }),
    detail: `${isKeySafe ? SAME_KEY_EFFECT : effect}, because ${cause}. ${advice}.${startOver} See ${LOST_DATA_PAGE}.`,
  };
}

export function toRefusal(code: ErrorCode, { detail }: InstallationFault): ColonnadeError {
  return new ColonnadeError(code, detail, { reason: 'installation_mismatch' });
}
