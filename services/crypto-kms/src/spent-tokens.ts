import { createHash } from 'node:crypto';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, int, KMS_USED_KEEP_MS, KMS_USED_PREFIX } from '@colonnade/contracts';
import { listStateDir, openStateDir, removeExpired, type State, stateFault } from '@colonnade/keyring';
import { z } from 'zod';

/** Which tokens are no longer good. */
export type Revocations = {
  /** Durable, and seen by every process, when this returns. Again is no error. */
  revoke(jti: string, untilS: number): Promise<void>;
  /** @throws ColonnadeError `unavailable` when that cannot be known */
  isRevoked(jti: string): Promise<boolean>;
};

const JTI = /^[A-Za-z0-9_-]{16,64}$/u;
const zRevocation = z.strictObject({ until_s: int({ min: 0 }) });

/**
 * One file per revoked token, `revoked/<jti>`: no list to rewrite, so two processes cannot undo each other, and nothing
 * to read again to stay in step. Files are removed once no token with that jti can still be in its time.
 */
export async function openRevocations(state: State, nowS: () => number): Promise<Revocations> {
  const dir = 'revoked';
  state.open(dir);
  const prune = () => removeExpired(state, dir, zRevocation, ({ until_s }) => until_s < nowS());
  await prune();
  return {
    async revoke(jti, untilS) {
      if (!JTI.test(jti))
        throw new ColonnadeError('bad_request', 'jti is not one of this service', { field: 'jti' });
      await state.create(path.join(dir, jti), zRevocation, { until_s: untilS });
      await Promise.all([prune(), state.settle()]);
    },
    isRevoked: async (jti) => !JTI.test(jti) || (await state.has(`${dir}/${jti}`)),
  };
}

/** Grants that were used; a grant is good once, whichever process it is shown to. */
export type UsedGrants = {
  /** @returns false when it was used before. @throws ColonnadeError `overloaded`, `unavailable` */
  use(kid: string, jti: string): Promise<boolean>;
};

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
      const name = nameOf(kid, jti);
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

/** One empty message per used grant: NATS refuses a second one of its subject, and forgets the first by itself. */
export function usedGrantsInStream(bus: Pick<Bus, 'putEntry'>): UsedGrants {
  return {
    use: (kid, jti) =>
      bus.putEntry(`${KMS_USED_PREFIX}.${nameOf(kid, jti)}`, new Uint8Array(), { ifAbsent: true }),
  };
}

function nameOf(kid: string, jti: string): string {
  return createHash('sha256').update(`${kid}\n${jti}`).digest('hex');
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
    if (usedMs !== undefined && Date.now() - usedMs > KMS_USED_KEEP_MS) await rm(file, { force: true });
    else live += 1;
  }
  return live;
}
