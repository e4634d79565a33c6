import { useState } from 'preact/hooks';
import { mayOnCollection, mayOnMinions } from '../../api/rights.ts';
import { Button, Filter } from '../../parts/controls.tsx';
import { MinionList } from '../minions/minion-list.tsx';
import { ChangeMember, type Deed } from './member-dialog.tsx';

/** Lists the direct members of a collection, or all minions if no collection is given. */
export function Members({ collection }: { collection: string | undefined }) {
  const [deed, setDeed] = useState<Deed>();
  const isCovered = mayOnMinions('estate:read');
  const mayChange = mayOnMinions('minion:write') && mayOnCollection('minion:write', collection);
  return (
    <section>
      <header class="members">
        <h3>{collection ? 'Direct members' : 'Minions'}</h3>
        {collection && mayChange && (
          <>
            <Button label="Add a minion" onClick={() => setDeed('add')}>
              Add…
            </Button>
            <Button label="Remove a minion" onClick={() => setDeed('remove')}>
              Remove…
            </Button>
          </>
        )}
        {isCovered && <Filter label="Filter by name" />}
      </header>
      {isCovered ? (
        <MinionList collection={collection} />
      ) : (
        <p class="none">Your role does not cover minions, so they are not listed.</p>
      )}
      {collection && deed && (
        <ChangeMember collection={collection} deed={deed} onClose={() => setDeed(undefined)} />
      )}
    </section>
  );
}
