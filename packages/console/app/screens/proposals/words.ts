import type { RecordRow } from '@colonnade/api-client/review';
import type { ProposalView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';

const AND = new Intl.ListFormat('en');

export function describeState({ state, waiting, outdated, ended, for_git }: ProposalView): string {
  if (state === 'open' && for_git) return 'for git';
  if (state === 'open' && outdated !== undefined) return 'outdated';
  if (ended?.how === 'used') return 'secret used';
  if (state !== 'overridden') return ended?.how ?? state;
  return waiting ? 'emergency, not acknowledged' : 'emergency, acknowledged';
}

/** Names what a proposal changes, such as `nginx:workers in collection web, and 2 more`. */
export function summarizeChanges({ changes: [first, ...others], changes_more }: ProposalView): string {
  if (first === undefined) return '';
  const more = others.length + changes_more;
  const what = first.path === '' || first.kind === 'minion' ? first.scope : `${first.path} in ${first.scope}`;
  return more === 0 ? what : `${what}, and ${more} more`;
}

/** Returns a sentence for a change that reads badly as a diff: a minion's memberships, or a pillar's move. */
export function describeInWords({
  op,
  kind,
  scope,
  path,
  before,
  after,
}: RecordRow['change']): string | undefined {
  if (kind !== 'minion') {
    const [, name, from] = /^(.*) \(moved from (.*)\)$/u.exec(path) ?? [];
    const isMove = kind === 'pillar' && from !== undefined && before === undefined && after === undefined;
    return isMove ? `Move ${from} to ${scope} ${name}` : undefined;
  }
  const minion = scope.slice('minion '.length);
  const [had, has] = [idsOf(before), idsOf(after)];
  const [left, joined] = [had.filter((id) => !has.includes(id)), has.filter((id) => !had.includes(id))];
  const deeds = [
    ...(op === 'update' ? [] : [op === 'create' ? 'is added' : 'is deleted']),
    ...(left.length > 0 ? [`leaves ${AND.format(left)}`] : []),
    ...(joined.length > 0 ? [`joins ${AND.format(joined)}`] : []),
  ];
  // A later collection wins, so the order is part of the change.
  const isReordered = has.length > 1 && has.join() !== had.filter((id) => has.includes(id)).join();
  const order = isReordered ? ` Its collections are then in this order: ${has.join(', ')}.` : '';
  if (deeds.length > 0) return `${minion} ${deeds.join(', and ')}.${order}`;
  return `${minion} ${after === undefined ? 'changes' : 'keeps'} its collections.${order}`;
}

function idsOf(collections: Value | undefined): string[] {
  return Array.isArray(collections) ? collections.map(String) : [];
}
