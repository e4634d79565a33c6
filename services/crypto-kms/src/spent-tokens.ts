import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, int } from '@colonnade/contracts';
import { z } from 'zod';
import { createStateFile, listStateDir, openStateDir, pruneStateDir, stateFault } from './state-dir.ts';

/** Which tokens are no longer good. */
export type Revocations = {
  /** Durable, and seen by every process on the same state folder, when this returns. Again is no error. */
  revoke(jti: string, untilS: number): Promise<void>;
  /** @throws ColonnadeError `unavailable` when that cannot be known */
  isRevoked(jti: string): boolean;
};

const JTI = /^[A-Za-z0-9_-]{16,64}$/u;
const zRevocation = z.strictObject({ until_s: int({ min: 0 }) });

/**
 * One file per revoked token, `revoked/<jti>`: no list to rewrite, so two processes cannot undo each other, and nothing
 * to read again to stay in step. Files are removed once no token with that jti can still be in its time.
 */
export async function openRevocations(stateDir: string, nowS: () => number): Promise<Revocations> {
  const dir = path.join(stateDir, 'revoked');
  openStateDir(dir);
  const prune = () => pruneStateDir(dir, zRevocation, ({ until_s }) => until_s < nowS());
  await prune();
  return {
    async revoke(jti, untilS) {
      if (!JTI.test(jti))
        throw new ColonnadeError('bad_request', 'jti is not one of this service', { field: 'jti' });
      await createStateFile(path.join(dir, jti), zRevocation, { until_s: untilS });
      await prune();
    },
    isRevoked(jti) {
      if (!JTI.test(jti)) return true;
      try {
        if (statSync(path.join(dir, jti), { throwIfNoEntry: false }) !== undefined) return true;
        // A folder that is gone would read as "nothing is revoked".
        statSync(dir);
        return false;
      } catch (thrown) {
        throw stateFault(thrown);
      }
    },
  };
}

/** Grants that were used; a grant is good once, whichever process it is shown to. */
export type UsedGrants = {
  /** @returns false when it was used before. @throws ColonnadeError `overloaded`, `unavailable` */
  use(kid: string, jti: string): Promise<boolean>;
};

/** Above the longest life of a grant plus both sides' clock skew. */
const KEEP_MS = 120_000;
const PRUNE_EVERY_MS = 30_000;
const MAX_LIVE = 50_000;

/** One empty file per used grant, made with O_EXCL: the file system decides who was first. */
export function openUsedGrants(stateDir: string): UsedGrants {
  const dir = path.join(stateDir, 'used-grants');
  openStateDir(dir);
  let live = 0;
  let pruned = Number.NEGATIVE_INFINITY;
  return {
    async use(kid, jti) {
      if (performance.now() - pruned > PRUNE_EVERY_MS) {
        pruned = performance.now();
        live = await prune(dir);
      }
      if (live >= MAX_LIVE) throw new ColonnadeError('overloaded', 'too many grants in a short time');
      const name = createHash('sha256').update(`${kid}\n${jti}`).digest('hex');
      try {
        const handle = await open(path.join(dir, name), 'wx', 0o600);
        await handle.close();
      } catch (thrown) {
        if ((thrown as NodeJS.ErrnoException).code === 'EEXIST') return false;
        throw stateFault(thrown);
      }
      live += 1;
      return true;
    },
  };
}

/** Removes what no grant can match any more. @returns how many are left */
async function prune(dir: string): Promise<number> {
  let live = 0;
  for (const name of listStateDir(dir)) {
    const file = path.join(dir, name);
    const usedMs = await stat(file).then(
      ({ mtimeMs }) => mtimeMs,
      () => undefined,
    );
    if (usedMs !== undefined && Date.now() - usedMs > KEEP_MS) await rm(file, { force: true });
    else live += 1;
  }
  return live;
}
