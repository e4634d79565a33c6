import type { ProposalView } from '@colonnade/contracts';
import { escapeInvisible } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { callApi, canReadEstate } from '../../api/client.ts';
import { useLoad, usePages } from '../../api/load.ts';
import { isTeamMember } from '../../api/permissions.ts';
import { readWaitingProposals } from '../../api/proposals.ts';
import { FilterInput, Time } from '../../components/controls.tsx';
import { VirtualList } from '../../components/list.tsx';
import { Await, EmptyState } from '../../components/states.tsx';
import { formatNumber } from '../../lib/format.ts';
import { linkTo, navigate, route } from '../../lib/router.ts';
import { describeProposalState, summarizeProposal } from './descriptions.ts';

/** Lists the proposals that the user may see: waiting ones first, then the rest, each group newest first. */
export function ProposalsScreen() {
  const waiting = useLoad(readWaitingProposals, []);
  const allProposals = usePages(
    (cursor, signal) => callApi('GET /proposals', { query: { cursor }, signal }),
    [],
  );
  const searchTerm = route.value.query.q?.trim().toLowerCase() ?? '';
  const rows = useMemo(() => {
    if (waiting.data === undefined || allProposals.data === undefined) return undefined;
    const ids = new Set(waiting.data.map(({ id }) => id));
    return [...waiting.data, ...allProposals.data.filter(({ id }) => !ids.has(id))].filter((proposal) =>
      toSearchText(proposal).includes(searchTerm),
    );
  }, [waiting.data, allProposals.data, searchTerm]);
  const loaded = { ...(waiting.error ? waiting : allProposals), data: rows };
  const retry = () => {
    waiting.retry();
    allProposals.retry();
  };
  return (
    <div class="page">
      <div class="title">
        <h1>Proposals</h1>
        {waiting.data && (
          <p class="facts">
            <span>{formatNumber(waiting.data.length)} waiting</span>
            {!canReadEstate() && (
              <span>
                {isTeamMember()
                  ? 'You see your own proposals, and those whose changes your team can read.'
                  : 'Your roles let you see only your own proposals. Approving needs a role that can read the whole estate.'}
              </span>
            )}
          </p>
        )}
        <div class="tools spaced">
          <FilterInput label="Filter proposals" />
        </div>
      </div>
      <div class="table wide">
        <Await loaded={{ ...loaded, retry }} subject="the proposals">
          {(proposals) => (
            <Rows proposals={proposals} loadMore={allProposals.loadMore} isFiltered={searchTerm !== ''} />
          )}
        </Await>
      </div>
    </div>
  );
}

function toSearchText(proposal: ProposalView): string {
  const { id, reason, author, changes } = proposal;
  const changed = changes.flatMap(({ scope, path }) => [scope, path]);
  return [id, reason, author, describeProposalState(proposal), ...changed].join('\n').toLowerCase();
}

type RowsProps = { proposals: ProposalView[]; loadMore?: () => void; isFiltered: boolean };

function Rows({ proposals, loadMore, isFiltered }: RowsProps) {
  if (proposals.length === 0 && loadMore === undefined) {
    if (isFiltered) return <p class="none">No proposals match this filter.</p>;
    return (
      <EmptyState title="No proposals yet">
        <p>When a protection holds a change, its author proposes it, and a second person approves it here.</p>
        <code>colonnade protection --help</code>
      </EmptyState>
    );
  }
  return (
    <VirtualList
      isPrimary
      label="Proposals"
      rows={proposals}
      loadMore={loadMore}
      onOpen={({ id }) => navigate(linkTo(['proposals', id]))}
    >
      {(proposal) => (
        <div class={proposal.waiting ? 'offer waiting' : 'offer'}>
          <b>{escapeInvisible(proposal.reason)}</b>
          <span class={proposal.waiting ? (proposal.state === 'open' ? 'is' : 'urgent') : undefined}>
            {describeProposalState(proposal)}
          </span>
          <span>{escapeInvisible(summarizeProposal(proposal))}</span>
          <span>
            {escapeInvisible(proposal.author)}, <Time at={proposal.created_at} />
          </span>
        </div>
      )}
    </VirtualList>
  );
}
