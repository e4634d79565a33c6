// Words an activity entry from the pillar's history, which knows more than an audit record or the pillar itself.
import { describeMove } from '@colonnade/contracts/audit-sentences';
import { getVersionVerb } from '@colonnade/value/changes';
import { MASK } from '../../lib/values.ts';

type EntryWording = {
  action: string;
  object: string;
  place?: string;
  where?: string;
  clock?: number;
  isMove?: boolean;
};
/** `place` is the readable name of the version's scope. */
type VersionWithScope = Parameters<typeof getVersionVerb>[0] & { name: string; place: string };

/** Returns the verb for a pillar's last write, as far as the pillar itself shows it. */
export function getLastWriteVerb(pillar: { created_at?: string; updated_at: string }): string {
  return pillar.created_at === pillar.updated_at ? 'created' : 'changed';
}

/** Returns the parts of a sentence such as "moved", "motd", " from db to web". */
export function describeEntry(
  entry: EntryWording,
  version?: VersionWithScope,
  before?: VersionWithScope,
): { action: string; object: string; where: string } {
  const isFromPillar = entry.clock !== undefined;
  const action = version && isFromPillar ? getVersionVerb(version, before) : entry.action;
  if (version?.op === 'move' && before && (isFromPillar || entry.isMove))
    return { action, ...describeMove(before, version) };
  // An audit record may not say which minion or environment a pillar belongs to, but the version does.
  const { place } = version ?? entry;
  return { action, object: entry.object, where: place ? ` in ${place}` : (entry.where ?? '') };
}

/** Replaces the IDs of secret fields, so that every secret in the feed looks the same. */
export function maskSealedFieldIds(text: string): string {
  return text.replaceAll(/!sealed [\da-f]+/gu, MASK);
}
