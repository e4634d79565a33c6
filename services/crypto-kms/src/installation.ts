import { createHmac } from 'node:crypto';
import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  decode,
  describeKeyringMismatch,
  type Endpoint,
  hasSameKey,
  kmsChangeSecretFields,
  kmsDeleteGrantKey,
  kmsDescribeInstallation,
  kmsEnroll,
  kmsIssueTaskToken,
  kmsPermitTaskTokenDelivery,
  kmsRecordStore,
  kmsRegisterGrantKey,
  kmsResealMovedSecrets,
  kmsRevokeIdentity,
  kmsRewrap,
  kmsSeal,
  LOST_DATA_PAGE,
  STREAMS_MARK_SUBJECT,
  TASK_STATES_STREAM,
  zExpectedKeyring,
  zStreamsMark,
} from '@colonnade/contracts';
import type { KekProvider, Keyring, KmsStateStore } from '@colonnade/keyring';
import { z } from 'zod';
import type { Mac } from './mac-key.ts';

const FILE = 'installation.json';
const FORMAT = 'colonnade-installation/1';
const zInstallationFile = z.object({ format: z.literal(FORMAT), id: z.string() });

/** These only encrypt, so the right key is enough. Any other request would change a stand-in for the real state. */
const NEEDS_ONLY_KEY: ReadonlySet<Endpoint> = new Set<Endpoint>([
  kmsChangeSecretFields,
  kmsResealMovedSecrets,
  kmsRewrap,
  kmsSeal,
]);

/** These never use the KEK, so a wrong KEK file doesn't matter to them while the state is the real one. */
const NEEDS_ONLY_STATE: ReadonlySet<Endpoint> = new Set<Endpoint>([
  kmsDeleteGrantKey,
  kmsEnroll,
  kmsIssueTaskToken,
  kmsPermitTaskTokenDelivery,
  kmsRegisterGrantKey,
  kmsRevokeIdentity,
]);

type Deps = {
  shared: KmsStateStore;
  mac: Mac;
  keys: KekProvider;
  keyring: Keyring | undefined;
  /** The pillars key's keyring and all others. */
  keyrings: readonly Keyring[];
  /** The name of the only key, if there is no keyring. */
  fixedKid: string;
};

/**
 * Opens the installation's identity. The ID is derived from a key that every release has created, so a backup from
 * before there were IDs gives the same one.
 */
export async function openInstallation({ shared, mac, keys, keyring, keyrings, fixedKid }: Deps) {
  const id =
    (await shared.read(FILE, zInstallationFile))?.id ?? mac(Buffer.from(FORMAT).toString('hex')).slice(0, 32);
  const listKids = () => keyring?.versions().map(({ kid }) => kid) ?? (keys.find(fixedKid) ? [fixedKid] : []);
  const describe = (kids: readonly string[]) => ({
    installation: id,
    keys: kids.map((kid) => ({ kid, fingerprint: computeFingerprint(keys, kid) })),
  });
  /** A running process never loses a key, so an expectation that it has met needs no second check. */
  let lastMet: string | undefined;
  /** Remembered, so that a folder that goes missing later is not marked again. */
  let hasStore = false;
  const awaitsMark = async () => hasStore || (await shared.has(FILE));

  async function requireKeyring(expectation: string, endpoint: Endpoint): Promise<void> {
    const expected = decode(zExpectedKeyring, Buffer.from(expectation, 'base64url'));
    if (NEEDS_ONLY_STATE.has(endpoint) && keyring === undefined && expected.installation === id) return;
    const findMismatch = () => describeKeyringMismatch(expected, describe(listKids()));
    // Another replica may have just created the key.
    if (findMismatch() !== undefined) await keyring?.refresh();
    const mismatch = findMismatch();
    if (mismatch !== undefined && NEEDS_ONLY_KEY.has(endpoint) && hasSameKey(expected, describe(listKids())))
      return;
    // Without any key, the routes have a more helpful error.
    if (mismatch !== undefined && listKids().length > 0)
      throw new ColonnadeError(
        'conflict',
        `${mismatch}. Put the real data back: run "colonnade health", and see ${LOST_DATA_PAGE}`,
        { reason: 'installation_mismatch' },
      );
    lastMet = expectation;
  }

  const routes = [
    createBusRoute(kmsRecordStore, async ({ installation }) => {
      if (installation === id) await shared.create(FILE, zInstallationFile, { format: FORMAT, id });
      return {};
    }),
    createBusRoute(kmsDescribeInstallation, async ({ refresh }) => {
      if (refresh) await keyring?.refresh();
      hasStore ||= await shared.has(FILE);
      return {
        ...describe(listKids()),
        has_store: hasStore,
        created_ms: keyring?.versions()[0]?.created_at_ms,
        undone_destructions_ms: keyring && keyrings.flatMap((key) => key.undoneDestructionsMs()),
      };
    }),
  ];
  return {
    routes,
    /**
     * Whether the keyring may be foreign or outdated. pillar-api marks the streams only if the keyring fits its store,
     * so a keyring that has had a store waits for that mark.
     */
    async isForeign(bus: Pick<Bus, 'readStream'>): Promise<boolean> {
      const mark = await readMark(bus);
      if (mark === undefined) return await awaitsMark();
      return describeKeyringMismatch(mark, describe(listKids())) !== undefined;
    },
    /** Whether a destruction may have been undone. An outdated keyring has the same keys, so `isForeign` can't tell. */
    async isDestructionUndone(bus: Pick<Bus, 'readStream'>, destroyedAtMs: number): Promise<boolean> {
      const mark = await readMark(bus);
      if (mark === undefined) return await awaitsMark();
      return mark.undone_destructions_ms?.includes(destroyedAtMs) === true;
    },
    /** Makes a route refuse a caller that expects another keyring. */
    guard: (guarded: BusRoute): BusRoute => ({
      ...guarded,
      handle: (message, call) =>
        !call.expectedKeyring || call.expectedKeyring === lastMet
          ? guarded.handle(message, call)
          : requireKeyring(call.expectedKeyring, guarded.endpoint).then(() => guarded.handle(message, call)),
    }),
  };
}

/** Unlike `readInstallationMark`, this needs no permission that crypto-kms doesn't already have. */
async function readMark(bus: Pick<Bus, 'readStream'>) {
  const range = { from: { afterSeq: 0 }, limit: 100, subject: STREAMS_MARK_SUBJECT };
  const mark = (await bus.readStream(TASK_STATES_STREAM, range).catch(() => [])).at(-1);
  return mark && decode(zStreamsMark, mark.payload);
}

function computeFingerprint(keys: KekProvider, kid: string): string | null {
  const key = keys.find(kid)?.key;
  return key
    ? createHmac('sha256', key).update('colonnade key fingerprint').digest('hex').slice(0, 32)
    : null;
}
