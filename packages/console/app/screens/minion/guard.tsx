import { minionEnv } from '@colonnade/contracts/pillarenv';
import { formatName } from '@colonnade/value/json';
import { canReadEstate } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { listMemberships, readMinion } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { canOpenMinion, findUnreadableCollections } from '../../api/merge-access.ts';
import { isTeamMember } from '../../api/permissions.ts';
import { AccessDenied, Await } from '../../components/states.tsx';
import { ScopePillars } from '../collections/pillars.tsx';
import { EditMembershipsButton } from '../minions/memberships.tsx';
import { PillarDeliveryStatusLine } from '../minions/state.tsx';
import { MinionHeading } from './heading.tsx';
import { MinionScreen } from './minion.tsx';

type Props = { master: string; id: string };

/** Shows a minion's screen if the user may read its merged pillar, and otherwise says why they can't. */
export function GuardedMinionScreen({ master, id }: Props) {
  if (canReadEstate()) return <MinionScreen master={master} id={id} />;
  if (canOpenMinion({ master, id })) return <TeamMinion master={master} id={id} />;
  return (
    <AccessDenied subject={isTeamMember() ? `the minion ${formatName(id)}` : 'everything a minion gets'} />
  );
}

function TeamMinion({ master, id }: Props) {
  const loaded = useLoad(async (signal) => {
    const minion = await readMinion({ master, id }, signal);
    return { minion, unreadable: await findUnreadableCollections(minion, signal) };
  }, []);
  return (
    <Await loaded={loaded} subject="this minion">
      {({ minion, unreadable }) =>
        unreadable.length === 0 ? (
          <MinionScreen master={master} id={id} />
        ) : (
          <SharedMinion minion={minion} unreadable={unreadable} />
        )
      }
    </Await>
  );
}

/** The team still manages a shared minion's own pillars and memberships. */
function SharedMinion({ minion, unreadable }: { minion: Minion; unreadable: readonly string[] }) {
  const { master, id } = minion;
  const pillarenv = minionEnv(id, master);
  const names = new Intl.ListFormat('en').format(unreadable.map(formatName));
  return (
    <div class="page shared">
      <div class="title">
        <MinionHeading master={master} id={id} collections={listMemberships(minion)} />
        <div class="tools spaced">
          <EditMembershipsButton master={master} id={id} />
        </div>
      </div>
      <PillarDeliveryStatusLine master={master} id={id} />
      <p class="generation" role="note">
        <b>Its merged pillar can’t be shown, because it is also in {names}, which your team can’t read.</b> An
        admin can add {names} to your team’s <code>uses</code>. The pillars below are set for this minion
        alone.
      </p>
      <div class="duo">
        <ScopePillars pillarenv={pillarenv} />
      </div>
    </div>
  );
}
