// Describes the secrets that pillar trees look up, for the CLI and the console. This file also runs in the browser.
import type { AuditEntry, ExplainResponse } from '@colonnade/contracts';
import { getLookupName } from '@colonnade/contracts/lookup-names';
import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName, type Value } from '@colonnade/value/json';
import { createMarker, getMarkerContent, getMarkerTag, getRecipe, isMarker } from '@colonnade/value/outline';

type NamedPillar = { name: string; hidden?: boolean | undefined };
type AuditPage = {
  items: Pick<AuditEntry, 'namespace' | 'name' | 'at'>[];
  next_cursor: string | null;
  unverified: number | bigint;
  complete_until?: unknown;
  missing_files?: unknown;
};
type LookupQuery = Record<'resource' | 'uid' | 'limit', string> & { cursor: string | undefined };

export type ScopeRestorePreview = Record<'update' | 'delete', readonly { pid: string; name: string }[]>;

export type RecentLookups = {
  /** Each minion's latest lookup, newest first. */
  minions: { master: string; id: string; at: string }[];
  /** Whether some of the audit log was not searched. */
  isPartial: boolean;
};

/** A page can take a second, and someone is waiting. */
const MAX_AUDIT_PAGES = 3;
const MAX_NAMES_SHOWN = 5;

export const LOOKUPS_NEED_AUDITOR = 'Only an auditor or an admin can see who looked it up.';

export function isLookupPillar({ name, hidden }: NamedPillar): boolean {
  return hidden === true && getLookupName(name) !== undefined;
}

/** Whether a minion may have a pillar that a team's explanation doesn't list. */
export function mayBeWithheld(withheld: ExplainResponse['withheld'], name: string): boolean {
  return withheld !== undefined && (withheld.names.includes(name) || getLookupName(name) !== undefined);
}

export function describeWithheldKeys({ scopes, names }: NonNullable<ExplainResponse['withheld']>): string {
  const collections = scopes.map((scope) => scope.replace(/^collection:([^;]*).*/u, '$1')).join(', ');
  const summary = `Not shown: the hidden pillars of ${collections}, which your team may not read`;
  if (names.length === 0) return `${summary}.`;
  return `${summary}, and ${formatShortList(names.map(formatName), MAX_NAMES_SHOWN)}, which may depend on them.`;
}

/** Returns the Jinja that puts a lookup secret into a YAML file. */
export function formatLookupExpression(pillarName: string, outline: Value = null): string {
  const call = `salt['colonnade.secret']('${getLookupName(pillarName)?.replaceAll(/['\\]/gu, '\\$&')}')`;
  if (
    isMarker(outline) &&
    [outline, getMarkerContent(outline)].some((part) => getMarkerTag(part) === '!binary')
  )
    return `!!binary {{ ${call} | base64_encode }}`;
  return `{{ ${call} | ${isScalar(outline) ? 'yaml_encode' : 'json'} }}`;
}

/** Returns the Jinja for bytes if the secret may be binary. Encryption hides its type. */
export function formatBinaryAlternative(pillarName: string, outline: Value = null): string | undefined {
  if (getMarkerTag(outline) !== '!sealed') return undefined;
  return formatLookupExpression(pillarName, createMarker('!binary', ''));
}

function isScalar(outline: Value): boolean {
  if (typeof outline !== 'object' || outline === null) return true;
  if (!isMarker(outline)) return false;
  if (getMarkerTag(outline) !== '!generate') return true;
  const { type, previous } = getRecipe(outline);
  return type === 'password' && previous !== true;
}

/** @param fetchPage calls `GET /audit` */
export async function fetchRecentLookups(
  pid: string,
  fetchPage: (query: LookupQuery) => Promise<AuditPage>,
): Promise<RecentLookups> {
  const minions = new Map<string, RecentLookups['minions'][number]>();
  let hasGaps = false;
  let cursor: string | undefined;
  for (let count = 0; count < MAX_AUDIT_PAGES; count++) {
    const page = await fetchPage({ resource: 'minions/secret', uid: pid, limit: '500', cursor });
    for (const { namespace: master, name: id, at } of page.items)
      if (!minions.has(`${master}/${id}`)) minions.set(`${master}/${id}`, { master, id, at });
    hasGaps ||= page.unverified > 0 || (page.complete_until ?? page.missing_files) !== undefined;
    cursor = page.next_cursor ?? undefined;
    if (cursor === undefined) break;
  }
  return { minions: [...minions.values()], isPartial: hasGaps || cursor !== undefined };
}

export function describeRecentLookups({ minions, isPartial }: RecentLookups): string {
  const names = minions.map(({ master, id }) => formatName(`${master}/${id}`));
  const sentence =
    names.length === 0
      ? 'No lookup was found in the audit log, but a tree may still need it.'
      : `It was looked up by ${formatShortList(names, MAX_NAMES_SHOWN)}.`;
  return isPartial ? `${sentence} Only part of the audit log was searched.` : sentence;
}

/** Whether a scope's restore deletes this pillar, or gives it an earlier name. */
export function isLostInRestore(
  pillar: { pid: string; name: string },
  preview: ScopeRestorePreview,
): boolean {
  return (
    preview.delete.some(({ pid }) => pid === pillar.pid) ||
    preview.update.some(({ pid, name }) => pid === pillar.pid && name !== pillar.name)
  );
}

/** Warns before a change that can take these pillars away from minions. Undefined if none is a lookup secret. */
export function describeLookupRisk(pillars: readonly NamedPillar[]): string | undefined {
  const names = new Set(
    pillars.filter(isLookupPillar).map(({ name }) => formatName(getLookupName(name) ?? '')),
  );
  if (names.size === 0) return undefined;
  return `A pillar tree may look up ${formatShortList([...names], MAX_NAMES_SHOWN)}, and a minion whose lookup fails cannot run states.`;
}
