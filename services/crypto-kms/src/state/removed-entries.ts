// Replicas share the state folder, so a missing entry is lost only if none of them had a reason to remove it.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { openStateDir } from '@colonnade/keyring';

const SWEEP_INTERVAL_MS = 60_000;

export function trackRemovedEntries(dir: string) {
  // The prefix makes `openStateDir` delete a marker after an hour.
  const getMarkerPath = (file: string) => path.join(dir, `.tmp-removed-${path.basename(file)}`);
  const unmarkedNames = new Set<string>();
  let sweptAtMs = performance.now();
  return {
    /** Call this before removing an entry. Only an API token needs a marker, since its deletion leaves no other trace. */
    async announce(name: string): Promise<void> {
      if (!['readers', 'team-roles'].includes(path.dirname(name))) return;
      try {
        await writeFile(getMarkerPath(name), '', { mode: 0o600 });
        if (performance.now() - sweptAtMs < SWEEP_INTERVAL_MS) return;
        sweptAtMs = performance.now();
        openStateDir(dir);
      } catch {
        // A full disk must not keep a token valid.
        unmarkedNames.add(path.basename(name));
      }
    },
    wasRemoved(file: string, lastContent: Buffer): boolean {
      const group = path.basename(path.dirname(file));
      if (['host-keys', 'enrolled-services', 'service-keys'].includes(group))
        return existsSync(path.join(dir, 'revoked', path.basename(file, '.json')));
      const { isTombstone, expiresAtMs } = parseEntry(lastContent);
      if (isTombstone) return false;
      if (expiresAtMs < Date.now()) return true;
      return unmarkedNames.has(path.basename(file)) || existsSync(getMarkerPath(file));
    },
  };
}

/** A tombstone keeps a bootstrap token from returning, so it is never removed, even though it may have expired. */
function parseEntry(content: Buffer): { isTombstone: boolean; expiresAtMs: number } {
  try {
    const { deleted, expires_at_ms, until_s = Infinity } = JSON.parse(String(content));
    return { isTombstone: deleted === true, expiresAtMs: expires_at_ms ?? 1000 * until_s };
  } catch {
    // A damaged entry isn't worth writing back.
    return { isTombstone: false, expiresAtMs: 0 };
  }
}
