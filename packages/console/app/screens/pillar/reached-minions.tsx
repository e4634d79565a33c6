import { canReadEstate, isApiErrorWithStatus } from '../../api/client.ts';
import { canOpenMinion } from '../../api/merge-access.ts';
import { seesOnlyTeamMinions } from '../../api/permissions.ts';
import { type PillarReach, usePillarMinionCounts } from '../../api/pillars.ts';
import { VirtualList } from '../../components/list.tsx';
import { Await } from '../../components/states.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { linkTo, navigate } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';

type Props = { pid: string; name: string; isLookup: boolean; loaded: PillarReach };

/** Lists the minions that a pillar reaches, and marks those for which another scope wins. */
export function ReachedMinionList({ pid, name, isLookup, loaded }: Props) {
  const impact = usePillarMinionCounts(pid).data;
  // After a deletion, this 404 may arrive before the versions that show the deletion.
  if (isApiErrorWithStatus(loaded.error, 404)) return null;
  const linkToMinion = (minion: { master: string; minion_id: string }) =>
    linkTo(['minions', minion.master, minion.minion_id], { key: name });
  const winners = new Map(
    impact?.overrides.map((override) => [linkToMinion(override), describeScope(override.pillarenv).short]),
  );
  /**
   * The API lists only the first few overridden minions. If there are more, or some are withheld, the status of the unlisted minions is
   * unknown.
   */
  const otherMark = impact?.overridden === winners.size && !impact.withheld ? 'won' : 'unknown';
  return (
    <section class="reach">
      <h2>
        {isLookup ? 'May be looked up by' : 'Reaches'}{' '}
        <small>{impact && formatCount(impact.reached, 'minion')}</small>
      </h2>
      {impact && (
        <dl class="parts">
          <dt>
            <i class="won" />
            {isLookup ? 'Would get' : 'Get'} this value
          </dt>
          <dd>{formatNumber(impact.reached - impact.overridden - (impact.withheld ?? 0))}</dd>
          <dt>
            <i />
            {isLookup ? 'Would get' : 'Get'} another scope's value
          </dt>
          <dd>{formatNumber(impact.overridden)}</dd>
          {impact.withheld !== undefined && (
            <>
              <dt>
                <i class="withheld" />
                Can’t be read by your team
              </dt>
              <dd>{formatNumber(impact.withheld)}</dd>
            </>
          )}
        </dl>
      )}
      {!canReadEstate() && (
        <p class="faint">
          {seesOnlyTeamMinions()
            ? 'Only your team’s minions are listed.'
            : 'Your role does not cover all minions with this pillar.'}
        </p>
      )}
      {canReadEstate() && !loaded.isStale && loaded.data?.length === 0 && <p class="faint">No minions.</p>}
      <Await loaded={loaded} subject="the minions">
        {(minions) =>
          minions.length > 0 && (
            <VirtualList
              phoneRowHeight="oneLine"
              isPrimary
              label="Minions"
              rows={minions}
              loadMore={loaded.loadMore}
              onOpen={(minion) =>
                canOpenMinion({ master: minion.master, id: minion.minion_id }) &&
                navigate(linkToMinion(minion))
              }
            >
              {(minion) => (
                <div class="member">
                  <i class={winners.has(linkToMinion(minion)) ? '' : otherMark} />
                  <span>{minion.minion_id}</span>
                  <em>{minion.use === 'known' ? 'uses it' : winners.get(linkToMinion(minion))}</em>
                </div>
              )}
            </VirtualList>
          )
        }
      </Await>
    </section>
  );
}
