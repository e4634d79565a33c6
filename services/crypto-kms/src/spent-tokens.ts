import { createHash } from 'node:crypto';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  int,
  KMS_USED_GRANTS_PREFIX,
  KMS_USED_GRANTS_RETENTION_MS,
} from '@colonnade/contracts';
import { TOKEN_EXTENSION_S } from '@colonnade/identity';
import {
  type KmsStateStore,
  listStateDir,
  openStateDir,
  removeExpiredEntries,
  toStateError,
} from '@colonnade/keyring';
import { z } from 'zod';

export type RevocationStore = {
  /** Once this returns, the revocation is durable and visible to every process. Revoking twice is not an error. */
  revoke(jti: string, untilS: number): Promise<void>;
  /** @throws ColonnadeError `unavailable` if the state can't be read */
  isRevoked(jti: string): Promise<boolean>;
};

const JTI = /^[A-Za-z0-9_-]{16,64}$/u;
const zRevocation = z.strictObject({ until_s: int({ min: 0 }) });

/**
 * Stores one file per revoked token, `revoked/<jti>`. With no shared list to rewrite or reload, processes can't undo
 * each other's changes or fall out of sync. A file is removed once its token is sure to have expired, even if
 * an upgrade has extended it.
 * @param nowS must never be ahead, or a revoked token would work again once the date is corrected
 */
export async function openRevocationStore(
  state: KmsStateStore,
  nowS: () => number,
): Promise<RevocationStore> {
  const dir = 'revoked';
  state.open(dir);
  const prune = () =>
    removeExpiredEntries(state, dir, zRevocation, ({ until_s }) => until_s + TOKEN_EXTENSION_S < nowS());
  await prune();
  return {
    async revoke(jti, untilS) {
      if (!JTI.test(jti))
        throw new ColonnadeError('bad_request', 'jti was not issued by this service', { field: 'jti' });
      await state.create(path.join(dir, jti), zRevocation, { until_s: untilS });
      await Promise.all([prune(), state.settle()]);
    },
    isRevoked: async (jti) => !JTI.test(jti) || (await state.has(`${dir}/${jti}`)),
  };
}

/** Tracks used grants, so that each works only once across all processes. */
export type UsedGrantTracker = {
  /**
   * @returns false if the grant was already used
   * @throws ColonnadeError `overloaded`, `unavailable`
   */
  use(kid: string, jti: string): Promise<boolean>;
};

export const USED_GRANTS_FOLDER = 'used-grants';
const PRUNE_INTERVAL_MS = 30_000;
const MAX_LIVE_GRANTS = 50_000;

/** Stores one empty file per used grant. Files are created with O_EXCL, so the file system settles races. */
export function openFolderUsedGrantTracker(stateDir: string): UsedGrantTracker {
  const dir = path.join(stateDir, USED_GRANTS_FOLDER);
  openStateDir(dir);
  let liveCount = 0;
  let prunedAtMs = Number.NEGATIVE_INFINITY;
  return {
    async use(kid, jti) {
      if (performance.now() - prunedAtMs > PRUNE_INTERVAL_MS) {
        prunedAtMs = performance.now();
        liveCount = await prune(dir);
      }
      if (liveCount >= MAX_LIVE_GRANTS)
        throw new ColonnadeError('overloaded', 'too many grants in a short time');
      const name = hashGrantId(kid, jti);
      try {
        const handle = await open(path.join(dir, name), 'wx', 0o600);
        await handle.close();
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
        throw toStateError(error);
      }
      liveCount += 1;
      return true;
    },
  };
}

/**
 * Stores one empty message per used grant. NATS rejects a second message on the same subject, and expires the first
 * automatically.
 */
export function createStreamUsedGrantTracker(bus: Pick<Bus, 'putEntry'>): UsedGrantTracker {
  return {
    use: (kid, jti) =>
      bus.putEntry(`${KMS_USED_GRANTS_PREFIX}.${hashGrantId(kid, jti)}`, new Uint8Array(), {
        ifAbsent: true,
      }),
  };
}

function hashGrantId(kid: string, jti: string): string {
  return createHash('sha256').update(`${kid}\n${jti}`).digest('hex');
}

/**
 * Removes the files of expired grants.
 * @returns how many are left
 */
async function prune(dir: string): Promise<number> {
  let liveCount = 0;
  for (const name of listStateDir(dir)) {
    const file = path.join(dir, name);
    const usedMs = await stat(file).then(
      ({ mtimeMs }) => mtimeMs,
      () => undefined,
    );
    if (usedMs !== undefined && Date.now() - usedMs > KMS_USED_GRANTS_RETENTION_MS)
      await rm(file, { force: true });
    else liveCount += 1;
  }
  return liveCount;
}
