import type { ChangedRecordRow } from '@colonnade/api-client/review-sections';
import type { ProposalView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';

const LIST_FORMAT = new Intl.ListFormat('en');

export function describeProposalState({ state, waiting, outdated, ended, for_git }: ProposalView): string {
  if (state === 'open' && for_git) return 'for git';
  if (state === 'open' && outdated !== undefined) return 'outdated';
  if (ended?.how === 'used') return 'secret used';
  if (state !== 'overridden') return ended?.how ?? state;
  return waiting ? 'emergency, not acknowledged' : 'emergency, acknowledged';
}

/** Names what a proposal changes, such as `nginx:workers in collection web, and 2 more`. */
export function summarizeProposal({ changes: [first, ...others], changes_more }: ProposalView): string {
  if (first === undefined) return '';
  const otherCount = others.length + changes_more;
  const subject =
    first.path === '' || first.kind === 'minion' ? first.scope : `${first.path} in ${first.scope}`;
  return otherCount === 0 ? subject : `${subject}, and ${otherCount} more`;
}

/** Returns a sentence for a change that reads badly as a diff: a minion's memberships, or a pillar's move. */
export function describeMembershipOrMove({
  op,
  kind,
  scope,
  path,
  before,
  after,
}: ChangedRecordRow['change']): string | undefined {
  if (kind !== 'minion') {
    const [, name, from] = /^(.*) \(moved from (.*)\)$/u.exec(path) ?? [];
    const isMove = kind === 'pillar' && from !== undefined && before === undefined && after === undefined;
    return isMove ? `Move ${from} to ${scope} ${name}` : undefined;
  }
  const minion = scope.slice('minion '.length);
  const oldIds = toIds(before);
  const newIds = toIds(after);
  const left = oldIds.filter((id) => !newIds.includes(id));
  const joined = newIds.filter((id) => !oldIds.includes(id));
  const phrases = [
    ...(op === 'update' ? [] : [op === 'create' ? 'is added' : 'is deleted']),
    ...(left.length > 0 ? [`leaves ${LIST_FORMAT.format(left)}`] : []),
    ...(joined.length > 0 ? [`joins ${LIST_FORMAT.format(joined)}`] : []),
  ];
  // A later collection wins, so the order is part of the change.
  const isReordered =
    newIds.length > 1 && newIds.join() !== oldIds.filter((id) => newIds.includes(id)).join();
  const order = isReordered ? ` Its collections are then in this order: ${newIds.join(', ')}.` : '';
  if (phrases.length > 0) return `${minion} ${phrases.join(', and ')}.${order}`;
  return `${minion} ${after === undefined ? 'changes' : 'keeps'} its collections.${order}`;
}

function toIds(collections: Value | undefined): string[] {
  return Array.isArray(collections) ? collections.map(String) : [];
}
