import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { type Inventory, refusePending, saveMemberships } from '../../api/fleet.ts';
import { mayOnMinions } from '../../api/rights.ts';
import { formatExact } from '../../lib/format.ts';
import { showBriefly } from '../../lib/values.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { Button } from '../../parts/controls.tsx';
import { Details, Modal, Notice } from '../../parts/modal.tsx';
import { announce } from '../../parts/toast.tsx';
import { CollectionOrder } from './collection-order.tsx';
import { OutlookList, useOutlook } from './outlook.tsx';

type Props = { inventory: Inventory; onClose: () => void };

/** Shows a pending minion's inventory, and lets a user with permission accept or refuse the minion. */
export function Decision({ inventory, onClose }: Props) {
  const [isRefusing, setRefusing] = useState(false);
  const title = `Pending minion ${showName(inventory.minion_id)}`;
  return (
    <Modal label={title} onClose={onClose}>
      {!mayOnMinions('minion:write') ? (
        <Notice title={title} onClose={onClose}>
          <Facts {...inventory} />
          <p class="faint">Your role does not let you accept or refuse it.</p>
        </Notice>
      ) : isRefusing ? (
        <Refuse inventory={inventory} onClose={onClose} />
      ) : (
        <Accept inventory={inventory} onClose={onClose} onRefuse={() => setRefusing(true)} />
      )}
    </Modal>
  );
}

function Accept({ inventory, onClose, onRefuse }: Props & { onRefuse: () => void }) {
  const { master, minion_id: id } = inventory;
  const [collections, setCollections] = useState<string[]>([]);
  const preview = useOutlook({ master, id, collections, isNew: true });
  const accept = async (reason: string) => {
    await saveMemberships({ master, id }, collections, reason);
    announce(`${showName(id)} was accepted.`);
    onClose();
  };
  return (
    <Confirm
      title={`Accept ${showName(id)}`}
      action="Accept"
      onConfirm={preview.isSettled ? accept : undefined}
      onCancel={onClose}
      otherButton={<Button onClick={onRefuse}>Refuse…</Button>}
    >
      <Facts {...inventory} />
      <CollectionOrder ids={collections} onChange={setCollections} />
      <OutlookList outlook={preview} />
    </Confirm>
  );
}

function Refuse({ inventory, onClose }: Props) {
  const name = showName(inventory.minion_id);
  const refuse = async (reason: string) => {
    await refusePending(inventory, reason);
    announce(`${name} was refused.`);
    onClose();
  };
  return (
    <Confirm title={`Refuse ${name}`} action="Refuse" onConfirm={refuse} onCancel={onClose}>
      <Facts {...inventory} />
      <p>This deletes the minion's inventory. If the minion sends another one, it becomes pending again.</p>
      <p class="faint">
        A master that registers unknown minions will still register it on its first request. To keep it out,
        delete its key in Salt.
      </p>
    </Confirm>
  );
}

function Facts({ master, facts, received_by, received_at }: Inventory) {
  const { hostname, os, ips, roles, properties } = facts;
  const rows = {
    Master: master,
    'Host name': hostname,
    System: os?.string ?? [os?.name, os?.version].filter(Boolean).join(' '),
    Addresses: ips?.join(', '),
    Roles: roles?.join(', '),
    Properties: properties === undefined ? undefined : showBriefly({ value: properties }),
    Sent: `${formatExact(received_at)} by ${received_by}`,
  };
  return <Details rows={rows} />;
}
