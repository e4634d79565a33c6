import { useMemo } from 'preact/hooks';
import { callApi, type ListItem } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';
import { hasPermissionOn } from '../../api/permissions.ts';
import { FilterInput, PillarNameLabel } from '../../components/controls.tsx';
import { VirtualList } from '../../components/list.tsx';
import { NewPillarButton, NewSecretButton } from '../../components/new-pillar.tsx';
import { Await, describeCurrentUserRoles } from '../../components/states.tsx';
import { formatNumber } from '../../lib/format.ts';
import { toPolicyDefinitionSummary } from '../../lib/policies.ts';
import { linkTo, navigate, route } from '../../lib/router.ts';
import { toScopeTarget } from '../../lib/scopes.ts';
import { formatShortValue } from '../../lib/values.ts';

/** Lists the pillars that are set in one scope. */
export function ScopePillars({ pillarenv }: { pillarenv: string }) {
  const { tgtType, tgtId } = toScopeTarget(pillarenv);
  const target = { tgt_type: tgtType, tgt_id: tgtId, pillarenv };
  // The API lists pillars by pid, so sorting by name requires reading every page.
  const loaded = useLoad(
    async (signal) => {
      const pillars = await readPages((cursor) =>
        callApi('GET /pillars/for-target', { query: { ...target, cursor, limit: PAGE_SIZE }, signal }),
      );
      return pillars.sort((a, b) => (a.name < b.name ? -1 : 1));
    },
    [pillarenv],
  );
  const search = route.value.query.pillar?.trim().toLowerCase() ?? '';
  const { plain = [], policies } = useMemo(
    () =>
      Object.groupBy(loaded.data ?? [], (pillar) =>
        toPolicyDefinitionSummary(pillar.name, pillar) ? 'policies' : 'plain',
      ),
    [loaded.data],
  );
  const matching = useMemo(
    () => plain.filter(({ name }) => name.toLowerCase().includes(search)),
    [plain, search],
  );
  // No name prefix matches the empty name, so this tests for a role that covers all names.
  const coversAll = hasPermissionOn('estate:read', { pillarenv, name: '' });
  return (
    <section>
      {policies && (
        <>
          <header>
            <h3>
              Policy definitions <em class="faint">{formatNumber(policies.length)}</em>
            </h3>
          </header>
          <PillarList label="Policy definitions" pillars={policies} />
        </>
      )}
      <header>
        <h3>
          Pillars <em class="faint">{coversAll && loaded.data && formatNumber(plain.length)}</em>
        </h3>
        <NewSecretButton pillarenv={pillarenv} />
        <NewPillarButton pillarenv={pillarenv} />
        <FilterInput label="Filter pillars" field="pillar" listSelector='.list[aria-label="Pillars"]' />
      </header>
      {!coversAll && (
        <p class="partial">Your role does not cover all pillars here. {describeCurrentUserRoles()}.</p>
      )}
      <Await loaded={loaded} subject="the pillars">
        {() =>
          matching.length > 0 ? (
            <PillarList key={search} label="Pillars" pillars={matching} />
          ) : plain.length > 0 ? (
            <p class="none">No pillars match this filter.</p>
          ) : (
            coversAll && <p class="none">No pillars here.</p>
          )
        }
      </Await>
    </section>
  );
}

function PillarList({ label, pillars }: { label: string; pillars: ListItem<'GET /pillars/for-target'>[] }) {
  return (
    <VirtualList label={label} rows={pillars} onOpen={({ pid }) => navigate(linkTo(['pillars', pid]))}>
      {(pillar) => {
        const definition = toPolicyDefinitionSummary(pillar.name, pillar);
        return (
          <div class="pair">
            <b class="mono">
              <PillarNameLabel name={pillar.name} hidden={pillar.hidden === true} definition={definition} />
            </b>
            <span class={definition ? undefined : 'mono'}>
              {definition?.summary ?? formatShortValue(pillar)}
            </span>
          </div>
        );
      }}
    </VirtualList>
  );
}
