import { useMemo, useState } from 'preact/hooks';
import { call, type Item, may } from '../../api/client.ts';
import { PAGE_ROWS, readPages, useLoad } from '../../api/load.ts';
import { go, linkTo } from '../../lib/address.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { definitionOf } from '../../lib/policies.ts';
import { showBriefly, writeJson } from '../../lib/values.ts';
import { Button, Filter, KeyName } from '../../parts/controls.tsx';
import { List } from '../../parts/list.tsx';
import { Await, Instead } from '../../parts/states.tsx';
import { MinionList, useCounts } from '../minions.tsx';
import { ScopeRestore } from './scope-restore.tsx';

type Collection = Item<'GET /collections'>;
/** `base` is the top of the tree, and no collection. */
type Branch = { collection?: Collection; depth: number };

/** The tree of collections, with the keys and members of one. Without an id it shows `base`. */
export function Collections({ id }: { id: string | undefined }) {
  const tree = useLoad(
    (signal) =>
      readPages((cursor) => call('GET /collections', { query: { cursor, limit: PAGE_ROWS }, signal })).then(
        flatten,
      ),
    [],
  );
  const counts = useCounts();
  const countOf = (one?: Collection) =>
    (one ? counts?.collections.find((count) => count.id === one.id) : counts)?.minions;
  const index = tree.data?.findIndex(({ collection }) => collection?.id === id) ?? -1;
  const chosen = tree.data?.[index];
  const open = ({ collection }: Branch) =>
    go(linkTo(collection ? ['collections', collection.id] : ['collections']));
  return (
    <div class="page collections">
      <div class="tree">
        <h1>Collections</h1>
        <Await loaded={tree} what="the collections">
          {(rows) => (
            <List
              label="Collections"
              onPhone="oneLine"
              rows={rows}
              onOpen={open}
              selection={{ index, set: open }}
            >
              {(branch) => <BranchLine {...branch} count={countOf(branch.collection)} />}
            </List>
          )}
        </Await>
      </div>
      {chosen && <Detail key={id} collection={chosen.collection} count={countOf(chosen.collection)} />}
      {tree.data && !chosen && (
        <Instead title={`Could not find ${id}`}>
          <p>The collection was deleted, or your roles do not cover it.</p>
        </Instead>
      )}
    </div>
  );
}

/** Parents before their children. A collection whose parent the user may not see stands at the top. */
function flatten(all: Collection[]): Branch[] {
  const ids = new Set<string | null>(all.map(({ id }) => id));
  const children = Map.groupBy(all, ({ parent_id }) => (ids.has(parent_id) ? parent_id : null));
  const below = (id: string | null, depth: number): Branch[] =>
    (children.get(id) ?? []).flatMap((collection) => [
      { collection, depth },
      ...below(collection.id, depth + 1),
    ]);
  return [{ depth: 0 }, ...below(null, 1)];
}

function BranchLine({ collection, depth, count }: Branch & { count?: number }) {
  return (
    <div class="branch" style={{ '--depth': depth }}>
      <span>{collection?.id ?? 'base'}</span>
      {collection?.rule !== undefined && <small>rule</small>}
      <em>{count !== undefined && formatNumber(count)}</em>
    </div>
  );
}

function Detail({ collection, count }: { collection?: Collection; count?: number }) {
  const {
    id,
    name = 'Every minion gets these keys',
    parent_id: parent,
    owner,
    rule,
    pillarenv = 'base',
  } = collection ?? {};
  const [isRestoring, setRestoring] = useState(false);
  return (
    <div class="detail">
      <div class="title">
        <h2>
          {parent && (
            <small>
              <a href={linkTo(['collections', parent])}>{parent}</a> /{' '}
            </small>
          )}
          {id ?? 'base'}
        </h2>
        <p class="facts">
          {name !== id && <span>{name}</span>}
          {count !== undefined && <span>{formatCount(count, 'minion')}</span>}
          {owner && <span>owned by {owner}</span>}
        </p>
        {may('pillar:write') && (
          <div class="tools">
            <Button onClick={() => setRestoring(true)}>Put all keys back…</Button>
          </div>
        )}
        {rule !== undefined && (
          <p class="rule">
            Members by rule: <span class="mono">{writeJson(rule)}</span>
          </p>
        )}
        {isRestoring && <ScopeRestore pillarenv={pillarenv} onClose={() => setRestoring(false)} />}
      </div>
      <div class="duo">
        <Pillars id={id} pillarenv={pillarenv} />
        <section>
          <header>
            <h3>{id ? 'Direct members' : 'Minions'}</h3>
            <Filter label="Filter by name" />
          </header>
          <MinionList collection={id} />
        </section>
      </div>
    </div>
  );
}

function Pillars({ id, pillarenv }: { id?: string; pillarenv: string }) {
  const target = { tgt_type: id ? 'collection' : 'root', tgt_id: id ?? 'root', pillarenv } as const;
  // The API lists by pid. Sorting by name needs all pages.
  const loaded = useLoad(
    async (signal) => {
      const all = await readPages((cursor) =>
        call('GET /pillars/for-target', { query: { ...target, cursor, limit: PAGE_ROWS }, signal }),
      );
      return all.sort((a, b) => (a.name < b.name ? -1 : 1));
    },
    [pillarenv],
  );
  const { keys = [], policies } = useMemo(
    () => Object.groupBy(loaded.data ?? [], (one) => (definitionOf(one.name, one) ? 'policies' : 'keys')),
    [loaded.data],
  );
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
          Keys <em class="faint">{loaded.data && formatNumber(keys.length)}</em>
        </h3>
      </header>
      <Await loaded={loaded} what="the keys">
        {() =>
          keys.length === 0 ? (
            <p class="none">
              No keys here. Add one with{' '}
              <code>colonnade pillar create KEY {id ? `--collection ${id}` : '--root'}</code>.
            </p>
          ) : (
            <PillarList label="Keys" pillars={keys} />
          )
        }
      </Await>
    </section>
  );
}

function PillarList({ label, pillars }: { label: string; pillars: Item<'GET /pillars/for-target'>[] }) {
  return (
    <List label={label} rows={pillars} onOpen={({ pid }) => go(linkTo(['pillars', pid]))}>
      {(pillar) => {
        const definition = definitionOf(pillar.name, pillar);
        return (
          <div class="pair">
            <b class="mono">
              <KeyName name={pillar.name} definition={definition} />
            </b>
            <span class={definition ? undefined : 'mono'}>{definition?.summary ?? showBriefly(pillar)}</span>
          </div>
        );
      }}
    </List>
  );
}
