import type { MinionStateRow } from '../records/minion-states.ts';

/** One host's latest report on a minion's Salt key. The fingerprint outlives the key, so that a new one is noticed. */
type KeyListing = { host: string; fingerprint?: string | undefined; isAbsent?: true };

/**
 * Returns the row after a host has reported on the minion's key, or the same object if nothing changed.
 * @param key undefined if the host doesn't have it
 * @param hosts the hosts of the master that have not been forgotten
 */
export function applySaltKeyReport(
  row: MinionStateRow,
  key: { fingerprint?: string | undefined } | undefined,
  { host, hosts, nowMs }: { host: string; hosts: readonly string[]; nowMs: number },
): MinionStateRow {
  const before: KeyListing[] = JSON.parse(row.keys ?? '[]');
  const hostListing = before.find((listing) => listing.host === host);
  // A repeated absence must not overrule a later request, which may come from salt-ssh or a host without the engine.
  if (key === undefined && (hostListing === undefined || hostListing.isAbsent)) return row;
  const fingerprint = key?.fingerprint ?? hostListing?.fingerprint;
  const listings: KeyListing[] = [
    // A forgotten host is dropped only while another one has the key, so forgetting it makes nothing gone.
    ...before.filter(
      (listing) => listing !== hostListing && (key === undefined || hosts.includes(listing.host)),
    ),
    { host, fingerprint, ...(key === undefined && { isAbsent: true }) },
  ];
  const keys = JSON.stringify(listings.sort((a, b) => (a.host < b.host ? -1 : 1)));
  const goneAtMs = listings.every(({ isAbsent }) => isAbsent) ? (row.goneAtMs ?? nowMs) : undefined;
  if (keys === row.keys && goneAtMs === row.goneAtMs) return row;
  const isRekeyed = hostListing?.fingerprint !== undefined && hostListing.fingerprint !== fingerprint;
  return { ...row, keys, goneAtMs, rekeyedAtMs: isRekeyed ? nowMs : row.rekeyedAtMs };
}
