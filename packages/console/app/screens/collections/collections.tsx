import { formatName } from '@colonnade/value/json';
import { useMemo, useState } from 'preact/hooks';
import { canReadEstate } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import {
  hasCollectionPermission,
  hasPermissionOn,
  listRoleCollections,
  listTeams,
  readCollections,
} from '../../api/permissions.ts';
import { Button, FilterInput } from '../../components/controls.tsx';
import { VirtualList } from '../../components/list.tsx';
import { AccessDenied, Await, describeCurrentUserRoles, EmptyState } from '../../components/states.tsx';
import { formatNumber } from '../../lib/format.ts';
import { linkTo, navigate, route } from '../../lib/router.ts';
import { useMinionCounts } from '../minions/minions.tsx';
import { CreateCollectionDialog, canCreateCollection } from './create.tsx';
import { CollectionDetail } from './detail.tsx';
import { type CollectionRow, type CollectionsById, filterTree, flattenTree } from './tree.ts';

/**
 * Shows the collection tree, with the pillars and members of the selected collection. Without an ID, the first row is
 * selected.
 */
export function CollectionsScreen({ id }: { id: string | undefined }) {
  const loaded = useLoad(async (signal) => {
    const tree: CollectionsById = new Map(
      (await readCollections(signal)).map((collection) => [collection.id, collection]),
    );
    return {
      tree,
      rows: flattenTree(tree, listRoleCollections(), hasPermissionOn('estate:read', { pillarenv: 'base' })),
    };
  }, []);
  const counts = useMinionCounts();
  const minionCounts = useMemo(
    () => new Map(counts?.collections.map((count) => [count.id, count.minions])),
    [counts],
  );
  const [isCreating, setCreating] = useState(false);
  const { tree, rows = [] } = loaded.data ?? {};
  const getMinionCount = ({ collection }: CollectionRow) =>
    collection ? minionCounts.get(collection.id) : counts?.minions;
  const search = route.value.query.tree ?? '';
  const shownRows = useMemo(() => (tree ? filterTree(tree, rows, search) : []), [loaded.data, search]);
  const selectedRow = id === undefined ? rows[0] : rows.find(({ collection }) => collection?.id === id);
  const index = selectedRow ? shownRows.indexOf(selectedRow) : -1;
  const open = ({ collection }: CollectionRow) =>
    navigate(linkTo(collection ? ['collections', collection.id] : ['collections'], { tree: search }));
  return (
    <div class="page collections">
      <div class="tree">
        <header>
          <h1>Collections</h1>
          {tree && canCreateCollection(tree) && (
            <Button label="New collection" onClick={() => setCreating(true)}>
              New…
            </Button>
          )}
        </header>
        <FilterInput label="Filter collections" field="tree" listSelector=".tree .list" />
        <Await loaded={loaded} subject="the collections">
          {() =>
            shownRows.length > 0 ? (
              <VirtualList
                label="Collections"
                phoneRowHeight="oneLine"
                rows={shownRows}
                onOpen={open}
                selection={{ index, set: open }}
              >
                {(row) => <CollectionLine {...row} count={getMinionCount(row)} />}
              </VirtualList>
            ) : (
              rows.length > 0 && <p class="none">No collections match this filter.</p>
            )
          }
        </Await>
      </div>
      {tree && selectedRow && (
        <CollectionDetail
          key={selectedRow.collection?.id}
          tree={tree}
          collection={selectedRow.collection}
          count={getMinionCount(selectedRow)}
        />
      )}
      {tree && !selectedRow && !loaded.isStale && <MissingCollection id={id} />}
      {tree && isCreating && (
        <CreateCollectionDialog
          tree={tree}
          initialParent={selectedRow?.collection?.id}
          onClose={() => setCreating(false)}
        />
      )}
    </div>
  );
}

function CollectionLine({ collection, depth, count }: CollectionRow & { count?: number }) {
  return (
    <div class="branch" style={{ '--depth': depth }}>
      <span>{formatName(collection?.id ?? 'base')}</span>
      {collection?.rule !== undefined && <small>rule</small>}
      {collection && listRoleCollections().includes(collection.id) && (
        <small>
          {listTeams().some(({ collections }) => collections.includes(collection.id))
            ? 'your team'
            : 'your role'}
        </small>
      )}
      <em>{count !== undefined && formatNumber(count)}</em>
    </div>
  );
}

function MissingCollection({ id }: { id: string | undefined }) {
  if (id === undefined) {
    const coversSome = hasCollectionPermission('estate:read') || listRoleCollections().length > 0;
    if (!coversSome) return <AccessDenied subject="collections" />;
    return (
      <EmptyState title="Your role does not cover any existing collection">
        <p>{describeCurrentUserRoles()}.</p>
      </EmptyState>
    );
  }
  if (canReadEstate() || hasCollectionPermission('estate:read', id)) {
    return (
      <EmptyState title={`Could not find ${formatName(id)}`}>
        <p>There is no such collection. It may have been deleted.</p>
      </EmptyState>
    );
  }
  return (
    <AccessDenied subject={formatName(id)}>
      <p class="faint">The collection may also have been deleted.</p>
    </AccessDenied>
  );
}
