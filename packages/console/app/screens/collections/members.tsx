import { useState } from 'preact/hooks';
import { hasCollectionPermission, hasMinionPermission, seesOnlyTeamMinions } from '../../api/permissions.ts';
import { Button, FilterInput } from '../../components/controls.tsx';
import { MinionList } from '../minions/minion-list.tsx';
import { AddOrRemoveMemberDialog, type MemberAction } from './member-dialog.tsx';
import { MemberServices } from './member-services.tsx';

/** Lists the direct members of a collection, or all minions if no collection is given. */
export function Members({ collection }: { collection: string | undefined }) {
  const [action, setAction] = useState<MemberAction>();
  const isCovered = hasMinionPermission('estate:read');
  const canChange =
    hasMinionPermission('minion:write') && hasCollectionPermission('minion:write', collection);
  return (
    <section>
      <header class="members">
        <h3>{collection ? 'Direct members' : 'Minions'}</h3>
        {collection && canChange && (
          <>
            <Button label="Add a minion" onClick={() => setAction('add')}>
              Add…
            </Button>
            <Button label="Remove a minion" onClick={() => setAction('remove')}>
              Remove…
            </Button>
          </>
        )}
        {isCovered && <FilterInput label="Filter by name" />}
      </header>
      {seesOnlyTeamMinions() && <p class="partial">Only your team’s minions are listed.</p>}
      {collection && <MemberServices collection={collection} />}
      {isCovered ? (
        <MinionList collection={collection} />
      ) : (
        <p class="none">Your role does not cover minions, so they are not listed.</p>
      )}
      {collection && action && (
        <AddOrRemoveMemberDialog
          collection={collection}
          action={action}
          onClose={() => setAction(undefined)}
        />
      )}
    </section>
  );
}
