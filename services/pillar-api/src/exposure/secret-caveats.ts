// Says what the history of a secret can't show about its recipients.
import { DAY_MS, formatQuantity, shortenList } from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { listSecretSourceNames } from '@colonnade/merge';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import { iterateRows } from '../estate/estate.ts';
import { toScope } from './past-deliveries.ts';
import { describeRestores } from './restores.ts';
import { type SecretHistory, wasEverHidden } from './secret-history.ts';

export type Caveats = { gaps: string[]; notes: string[] };
export type RetentionSettings = { keepDays?: number | undefined };

export const LOST_REFERENCE_GAP =
  'Other pillars have lost history to a purge or to retention. If one of them referred to it, those who got it that way are missing.';

const MAX_LISTED_NAMES = 10;

export async function describeSecretHistory(
  store: Pick<EstateStore, 'listDeleted' | 'snapshot'>,
  history: SecretHistory,
  { keepDays }: RetentionSettings,
): Promise<Caveats> {
  const { versions, referrers, fieldHolders, hasLostOutlines } = history;
  const first = versions[0] as PillarVersion;
  const last = versions.at(-1) as PillarVersion;
  const toTime = ({ updatedAtMs }: PillarVersion) => new Date(updatedAtMs).toISOString();
  const lastPlain = versions.findLastIndex(({ isSecret }) => !isSecret);
  const sealed = versions[lastPlain + 1];
  const sources = versions.flatMap(listSecretSourceNames);
  const otherNames = versions.map(({ name }) => name).filter((name) => name !== last.name);
  const wasHidden = wasEverHidden(versions);
  const gaps = [
    first.op !== 'create' &&
      `Its history begins at ${toTime(first)}, so its earlier authors, names and scopes are unknown.`,
    ...(await describeRestores(store, first)),
    keepDays !== undefined &&
      first.createdAtMs < Date.now() - keepDays * DAY_MS &&
      `The history is kept for ${formatQuantity(keepDays, 'day')}, so earlier memberships and references are unknown.`,
    lastPlain >= 0 &&
      `It ${sealed ? `was plain until ${toTime(sealed)}` : 'is plain now'}, and viewers read a plain value without a reveal.`,
    versions.some(({ purged, isSecret }) => purged && isSecret) &&
      'Some of its versions were purged, so it may have been visible in more pillars than the list assumes.',
    referrers.some((other) => other[0]?.op !== 'create' || other.some(({ purged }) => purged)) &&
      'A pillar that refers to it has lost part of its history, so earlier references may be missing.',
    wasHidden && hasLostOutlines && LOST_REFERENCE_GAP,
    last.tgtType === 'task_tpl' &&
      'Each task gets its own copy of this default, which has its own recipients.',
    sources.some(isGeneratedPillarName) &&
      'Each minion has its own generated value in a separate pillar, whose reveals are not listed.',
    ...fieldHolders.map(
      ({ name, pid }) =>
        `One of its fields was also in ${name}. To see who got that, run: colonnade exposure --secret ${pid}`,
    ),
    ...(await findPredecessors(store, versions)).map(
      (other) =>
        `Another pillar had its name and scope until ${toTime(other)}, and may have had the same value. To see who got that, run: colonnade exposure --secret ${other.pid}`,
    ),
  ];
  const notes = [
    `The list is for ${last.name} in ${toScope(last.pillarenv)}, and covers all of its values since ${new Date(first.createdAtMs).toISOString()}, and all of its fields. It was ${last.op === 'delete' ? 'deleted' : 'last changed'} at ${toTime(last)}.`,
    otherNames.length > 0 && `The list includes its former names: ${formatNames(otherNames)}.`,
    referrers.length > 0 &&
      `The list includes those who got it through a reference in ${formatNames(referrers.flatMap((other) => other.at(-1)?.name ?? []))}.`,
    sources.some((name) => !isGeneratedPillarName(name)) &&
      `It refers to ${formatNames(sources.filter((name) => !isGeneratedPillarName(name)))}, which others may have got too.`,
    wasHidden && 'A reference leaves no trace if its pillar became plain and was then sealed as a whole.',
    'Masters see what their minions get, and anyone who controls a listed host may have read it there. Copies in other pillars are not followed.',
  ];
  const isText = (sentence: string | false) => sentence !== false;
  return { gaps: gaps.filter(isText), notes: notes.filter(isText) };
}

/** Finds the deleted pillars that had one of this pillar's names in the same scope, as after a reimport. */
async function findPredecessors(
  store: Pick<EstateStore, 'listDeleted'>,
  versions: readonly PillarVersion[],
): Promise<PillarVersion[]> {
  const predecessors: PillarVersion[] = [];
  for (const [name, named] of Map.groupBy(versions, (version) => version.name))
    for await (const other of iterateRows((page) => store.listDeleted({ name }, page)))
      if (named.some(({ pid, pillarenv }) => pid !== other.pid && pillarenv === other.pillarenv))
        predecessors.push(other);
  return predecessors;
}

function formatNames(names: readonly string[]): string {
  return shortenList([...new Set(names)].sort(), MAX_LISTED_NAMES).join(', ');
}
