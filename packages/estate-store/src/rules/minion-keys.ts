import type { MasterHostStatus } from '../records/master-hosts.ts';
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
  const before = parseListings(row);
  const hostListing = before.find((listing) => listing.host === host);
  // A repeated absence must not overrule a later request, which may come from salt-ssh or a host without the engine.
  if (key === undefined && hostListing?.isAbsent) return row;
  if (key === undefined && hostListing === undefined) {
    // This host never saw the key, so it makes nothing gone.
    const others = before.filter(
      (listing) => !listing.isAbsent || listing.fingerprint || hosts.includes(listing.host),
    );
    return { ...row, keys: formatListings([...others, { host, isAbsent: true }]) };
  }
  const fingerprint = key?.fingerprint ?? hostListing?.fingerprint;
  const listings: KeyListing[] = [
    // A forgotten host is dropped only while another one has the key, so forgetting it makes nothing gone.
    ...before.filter(
      (listing) => listing !== hostListing && (key === undefined || hosts.includes(listing.host)),
    ),
    { host, fingerprint, ...(key === undefined && { isAbsent: true }) },
  ];
  const keys = formatListings(listings);
  const goneAtMs = listings.every(({ isAbsent }) => isAbsent) ? (row.goneAtMs ?? nowMs) : undefined;
  if (keys === row.keys && goneAtMs === row.goneAtMs) return row;
  const rekeyedAtMs = isNewKey(fingerprint, hostListing, before) ? nowMs : row.rekeyedAtMs;
  const failedAtMs = row.fault !== undefined && goneAtMs === undefined ? row.askedAtMs : undefined;
  return { ...row, keys, goneAtMs, rekeyedAtMs, failedAtMs };
}

/** Whether every host that still reports lacks the key, although the minion isn't gone. A salt-ssh host looks the same. */
export function isSaltKeyUnlisted(row: MinionStateRow, hosts: readonly MasterHostStatus[]): boolean {
  const reporting = hosts.filter(({ isSilent }) => !isSilent);
  if (row.goneAtMs !== undefined || reporting.length === 0) return false;
  const listings = parseListings(row);
  return reporting.every(({ host }) => listings.some((listing) => listing.host === host && listing.isAbsent));
}

/** A host's first fingerprint is compared with those of the other hosts, because it may just have a new name. */
function isNewKey(
  fingerprint: string | undefined,
  own: KeyListing | undefined,
  all: readonly KeyListing[],
): boolean {
  const known = (own?.fingerprint ? [own] : all).flatMap((listing) => listing.fingerprint ?? []);
  return fingerprint !== undefined && known.length > 0 && !known.includes(fingerprint);
}

function parseListings(row: MinionStateRow): KeyListing[] {
  return JSON.parse(row.keys ?? '[]');
}

function formatListings(listings: KeyListing[]): string {
  return JSON.stringify(listings.sort((a, b) => (a.host < b.host ? -1 : 1)));
}
