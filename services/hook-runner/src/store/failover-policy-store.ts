import type { Database, Durability, FencedWrite } from './database.ts';
import { formatMinionName, type MinionName } from './touched-targets.ts';

/** The leader's link to its copy. */
export type HistoryCopyLink = {
  /**
   * Resolves once all changes so far are stored in the stream.
   * @throws ColonnadeError `unavailable` if leadership ends first
   */
  flush(): Promise<void>;
  /** Returns the space for accepted policies, or undefined if they are not shared. */
  policyBytes(): number | undefined;
  /**
   * Ends failover if it is optional. After the next `flush`, no standby can take over.
   * @returns false if failover is required
   */
  giveUpFailover(): boolean;
};

/** `packed` is undefined unless the minion's master serves generations. */
export type AcceptedPolicy = { minion: MinionName; packed: Uint8Array | undefined };

/**
 * The data that a standby cannot recompute: the policies that hooks accepted, and the digests that generations
 * reported.
 */
export type FailoverPolicyStore = ReturnType<typeof createFailoverPolicyStore>;

/** The approximate overhead of a row in the stream, on top of its policies. */
const ROW_OVERHEAD_BYTES = 200;

export function createFailoverPolicyStore(
  db: Database,
  write: FencedWrite,
  getLink: () => HistoryCopyLink | undefined,
) {
  const isEnabled = () => getLink()?.policyBytes() !== undefined;
  const sumBytes = (where: string, ...params: string[]) =>
    db.get<{ n: number }>(
      `SELECT total(length(packed) + ${ROW_OVERHEAD_BYTES}) AS n FROM accepted ${where}`,
      ...params,
    )?.n ?? 0;
  /** The total size of the accepted policies, or undefined until they are counted. */
  let usedBytes: number | undefined;
  const acceptPolicy = ({ minion, packed }: AcceptedPolicy, used: number): number | undefined => {
    const name = formatMinionName(minion);
    const next =
      used -
      sumBytes('WHERE minion = ?', name) +
      (packed === undefined ? 0 : packed.length + ROW_OVERHEAD_BYTES);
    if (next > used && next > (getLink()?.policyBytes() ?? 0)) return undefined;
    if (packed === undefined) db.run('DELETE FROM accepted WHERE minion = ?', name);
    else {
      const sql =
        'INSERT INTO accepted (minion, packed) VALUES (?1, ?2) ON CONFLICT (minion) DO UPDATE SET packed = ?2';
      db.run(sql, name, packed);
    }
    return next;
  };
  const report = (condition: string) =>
    db.run(`INSERT INTO reported (minion, digest) SELECT minion, digest FROM policies WHERE ${condition}
      ON CONFLICT (minion) DO UPDATE SET digest = excluded.digest`);
  return {
    isEnabled,
    /** Resolves once all changes so far are stored in the stream. */
    waitUntilCopied: async (): Promise<void> => await getLink()?.flush(),
    /** @returns the minions whose policies must not be activated, because they do not fit into the stream */
    accept(policies: readonly AcceptedPolicy[], durability?: Durability): MinionName[] {
      const refused: MinionName[] = [];
      let used = usedBytes ?? sumBytes('');
      write(() => {
        for (const policy of policies) {
          const next = acceptPolicy(policy, used);
          if (next === undefined) refused.push(policy.minion);
          else used = next;
        }
      }, durability);
      usedBytes = used;
      return refused.length > 0 && getLink()?.giveUpFailover() ? [] : refused;
    },
    /**
     * Discards all shared data. If there are standbys, it then shares the active digests that a generation has already
     * reported.
     */
    restart(): void {
      usedBytes = undefined;
      write(() => {
        for (const table of ['accepted', 'reported']) db.run(`DELETE FROM ${table}`);
        if (isEnabled()) report('minion NOT IN (SELECT minion FROM swapped)');
      });
    },
    /** Returns the digest that the previous leader reported, or undefined once this leader has processed the minion. */
    findInheritedDigest: (minion: MinionName): string | undefined =>
      db.get<{ digest: string }>('SELECT digest FROM inherited WHERE minion = ?', formatMinionName(minion))
        ?.digest,
    /** Records that these policies, which the previous leader already reported, are now active. */
    recordRebuilt: (policies: readonly { minion: MinionName; digest: string }[]): void =>
      write(() => {
        for (const { minion, digest } of policies) {
          db.run(
            'INSERT OR REPLACE INTO policies (minion, digest) VALUES (?, ?)',
            formatMinionName(minion),
            digest,
          );
          db.run('DELETE FROM inherited WHERE minion = ?', formatMinionName(minion));
        }
      }, 'unsynced'),
    /**
     * Runs in the transaction that ends a generation.
     * @param allMinions all minions, if the generation covered the whole estate
     */
    report(allMinions: readonly MinionName[] | undefined): void {
      if (isEnabled()) report('minion IN (SELECT minion FROM swapped)');
      if (allMinions === undefined || !db.get('SELECT 1 FROM inherited')) return;
      const removedSql = 'SELECT minion FROM inherited EXCEPT SELECT value FROM json_each(?)';
      const names = JSON.stringify(allMinions.map(formatMinionName));
      for (const table of ['reported', 'inherited'])
        db.run(`DELETE FROM ${table} WHERE minion IN (${removedSql})`, names);
    },
    /** Runs in the caller's transaction. */
    forget(minion: MinionName): void {
      if (sumBytes('WHERE minion = ?', formatMinionName(minion)) > 0) usedBytes = undefined;
      for (const table of ['accepted', 'reported', 'inherited'])
        db.run(`DELETE FROM ${table} WHERE minion = ?`, formatMinionName(minion));
    },
  };
}
