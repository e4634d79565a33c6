// Up to 0.7.0, a master's token lasted a year. The migration notes which ones are in use, and verifiers accept those for
// longer. A token's own claims show whether its creator chose the lifetime, in which case the note has no effect.
import { DAY_MS } from '@colonnade/contracts/time';
import type { MetadataStore } from '../metadata.ts';
import type { Db } from '../sqlite/connection.ts';

export const EXTENDED_TOKENS_KEY = 'extended-master-tokens';

/** Tokens that had expired by `at_ms` stay expired. */
type ExtendedTokens = { at_ms: number; ids: string[] };

/** `tokenIds` is in the order of creation. */
type Master = { tokenIds: readonly string[]; hasMinions: boolean };

/** Maps each credential that has a note to its last use, or to 0. */
type LastUses = ReadonlyMap<string, number>;

const IDLE_MASTER_MS = 30 * DAY_MS;
const IDLE_TOKEN_MS = DAY_MS;
const RECHECK_MS = 10_000;

/**
 * Goes by the estate's last activity rather than today's date, so that an old backup gets the same result.
 * @returns the value to store, or undefined if no token is in use
 */
export function selectExtendedTokens(
  masters: readonly Master[],
  lastUses: LastUses,
  apiTokenTimesMs: readonly number[],
): string | undefined {
  const atMs = [...lastUses.values(), ...apiTokenTimesMs].reduce((a, b) => Math.max(a, b), 0);
  const ids = masters.flatMap((master) => listTokensInUse(master, lastUses, atMs));
  return ids.length === 0 ? undefined : JSON.stringify({ at_ms: atMs, ids } satisfies ExtendedTokens);
}

function listTokensInUse({ tokenIds, hasMinions }: Master, lastUses: LastUses, atMs: number) {
  // A backup has no notes, but nothing can have replaced a master's only token.
  if (!tokenIds.some((id) => lastUses.has(id))) return hasMinions && tokenIds.length === 1 ? tokenIds : [];
  const usesMs = tokenIds.map((id) => lastUses.get(id) ?? 0);
  const sinceMs = Math.max(atMs - IDLE_MASTER_MS, Math.max(...usesMs) - IDLE_TOKEN_MS, 0);
  return tokenIds.filter((_, index) => {
    const usedAtMs = usesMs[index] ?? 0;
    const isSuperseded = usesMs.slice(index + 1).some((newerUsedAtMs) => newerUsedAtMs >= usedAtMs);
    return usedAtMs > sinceMs && !isSuperseded;
  });
}

export function noteExtendedTokensInFile(db: Db): void {
  const masters = db
    .all<{ ids: string; minions: number }>(
      'SELECT token_ids AS ids, EXISTS (SELECT 1 FROM minions WHERE master = masters.id) AS minions FROM masters',
    )
    .map(({ ids, minions }) => ({ tokenIds: JSON.parse(ids) as string[], hasMinions: minions > 0 }));
  const notes = db.all<{ id: string; atMs: number | null }>(
    "SELECT substr(id, 12) AS id, used_at_ms AS atMs FROM reports WHERE id GLOB 'credential:*'",
  );
  const apiTokens = db.all<{ atMs: number }>(
    'SELECT coalesce(last_used_at_ms, created_at_ms) AS atMs FROM tokens',
  );
  const value = selectExtendedTokens(
    masters,
    new Map(notes.map(({ id, atMs }) => [id, atMs ?? 0])),
    apiTokens.map(({ atMs }) => atMs),
  );
  if (value !== undefined) db.run('INSERT OR IGNORE INTO metadata VALUES (?, ?)', EXTENDED_TOKENS_KEY, value);
}

/** The note never changes once it exists, but pillar-merger starts before the migration. */
export function createExtendedTokenCheck(store: Pick<MetadataStore, 'readMetadata'>) {
  let reading: Promise<ExtendedTokens | undefined> | undefined;
  let recheckAtMs = 0;
  const read = async () => {
    const text = await store.readMetadata(EXTENDED_TOKENS_KEY);
    if (text === undefined) return undefined;
    recheckAtMs = Number.POSITIVE_INFINITY;
    return JSON.parse(text) as ExtendedTokens;
  };
  return async (tokenId: string, statedExpiryMs: number): Promise<boolean> => {
    if (performance.now() >= recheckAtMs) {
      recheckAtMs = performance.now() + RECHECK_MS;
      reading = read();
    }
    const extended = await reading;
    return extended !== undefined && statedExpiryMs > extended.at_ms && extended.ids.includes(tokenId);
  };
}
