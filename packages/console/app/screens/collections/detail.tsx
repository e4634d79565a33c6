import type { CollectionRule } from '@colonnade/contracts';
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { canReadEstate } from '../../api/client.ts';
import type { Collection } from '../../api/fleet.ts';
import {
  canPlaceCollection,
  canReadAsTeam,
  canWriteInScope,
  hasCollectionPermission,
  hasGlobalPermission,
  hasMinionPermission,
  isOwnedByTeam,
  listTeams,
} from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { SafeguardsSummary } from '../../components/safeguards.tsx';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { EditCollectionDialog } from './change.tsx';
import { DeleteCollectionDialog } from './delete.tsx';
import { Members } from './members.tsx';
import { ScopePillars } from './pillars.tsx';
import { MembershipRuleDialog } from './rule-dialog.tsx';
import { describeRule } from './rules.ts';
import { ScopeRestore } from './scope-restore.tsx';
import type { CollectionsById } from './tree.ts';

type Props = { tree: CollectionsById; collection?: Collection; count?: number };

/** Shows one collection, or `base`. */
export function CollectionDetail({ tree, collection, count }: Props) {
  const {
    id,
    name = 'Every minion gets these pillars',
    parent_id: parent,
    owner,
    rule,
    pillarenv = 'base',
  } = collection ?? {};
  const [isRestoring, setRestoring] = useState(false);
  const canChange = collection !== undefined && hasCollectionPermission('collection:write', id);
  return (
    <div class="detail">
      <div class="title">
        <h2>
          {parent && (
            <small>
              {tree.has(parent) ? (
                <a href={linkTo(['collections', parent])}>{formatName(parent)}</a>
              ) : (
                formatName(parent)
              )}{' '}
              /{' '}
            </small>
          )}
          {formatName(id ?? 'base')}
        </h2>
        <p class="facts">
          {name !== id && <span>{formatName(name)}</span>}
          {count !== undefined && <span>{formatCount(count, 'minion')}</span>}
          {owner && <span>owned by {isOwnedByTeam(pillarenv) ? 'your team' : formatName(owner)}</span>}
        </p>
        <div class="tools spaced">
          {canChange && <Actions tree={tree} collection={collection} />}
          {hasGlobalPermission('pillar:write') && (
            <Button onClick={() => setRestoring(true)}>Put all pillars back…</Button>
          )}
        </div>
        <ReadOnlyNote id={id} pillarenv={pillarenv} />
        {canChange && canPlaceCollection(id) && !hasMinionPermission('estate:read') && (
          <p class="rule">
            Only a collection without members can be deleted, and your role does not let you see its members.
            An editor for the whole estate can delete it.
          </p>
        )}
        {rule !== undefined && <p class="rule">Members by rule: {describeRule(rule as CollectionRule)}</p>}
        <SafeguardsSummary key={pillarenv} pillarenv={pillarenv} />
        {isRestoring && <ScopeRestore pillarenv={pillarenv} onClose={() => setRestoring(false)} />}
      </div>
      <div class="duo">
        <ScopePillars pillarenv={pillarenv} />
        <Members collection={id} />
      </div>
    </div>
  );
}

/** Tells a team member why a scope that the team doesn't own has no buttons. */
function ReadOnlyNote({ id, pillarenv }: { id: string | undefined; pillarenv: string }) {
  if (canReadEstate() || !canReadAsTeam(pillarenv) || isOwnedByTeam(pillarenv) || canWriteInScope(pillarenv))
    return null;
  const isUsed = listTeams().some(({ uses }) => id !== undefined && uses.includes(id));
  return (
    <p class="rule">Your team {isUsed ? 'uses' : 'inherits'} these pillars, so they are read-only for you.</p>
  );
}

function Actions({ tree, collection }: { tree: CollectionsById; collection: Collection }) {
  const [dialog, setDialog] = useState<'change' | 'rule' | 'delete'>();
  const props = { tree, collection, onClose: () => setDialog(undefined) };
  return (
    <>
      <Button onClick={() => setDialog('change')}>
        {canPlaceCollection(collection.id) ? 'Rename or move…' : 'Rename…'}
      </Button>
      {/* A rule selects from all minions, so it needs a role for the whole estate. */}
      {hasGlobalPermission('minion:write') && (
        <Button onClick={() => setDialog('rule')}>Membership rule…</Button>
      )}
      {canPlaceCollection(collection.id) && hasMinionPermission('estate:read') && (
        <Button onClick={() => setDialog('delete')}>Delete…</Button>
      )}
      {dialog === 'change' && <EditCollectionDialog {...props} />}
      {dialog === 'rule' && <MembershipRuleDialog {...props} />}
      {dialog === 'delete' && <DeleteCollectionDialog {...props} />}
    </>
  );
}
