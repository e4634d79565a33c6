import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { type Inventory, rejectPendingMinion, saveMemberships } from '../../api/fleet.ts';
import { hasMinionPermission } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { Modal, ReadOnlyDialogBody, RecordFieldList } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { formatDateTime } from '../../lib/format.ts';
import { formatShortValue } from '../../lib/values.ts';
import { OrderedCollectionsEditor } from './collection-order.tsx';
import { MembershipPreviewList, useMembershipPreview } from './membership-preview.tsx';

type Props = { inventory: Inventory; onClose: () => void };

/** Shows a pending minion's inventory, and lets a user with permission accept or refuse the minion. */
export function PendingMinionDialog({ inventory, onClose }: Props) {
  const [isRefusing, setRefusing] = useState(false);
  const title = `Pending minion ${formatName(inventory.minion_id)}`;
  return (
    <Modal label={title} onClose={onClose}>
      {!hasMinionPermission('minion:write', { master: inventory.master, id: inventory.minion_id }) ? (
        <ReadOnlyDialogBody title={title} onClose={onClose}>
          <Facts {...inventory} />
          <p class="faint">Your role does not let you accept or refuse it.</p>
        </ReadOnlyDialogBody>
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
  const title = `Accept ${formatName(id)}`;
  const [collections, setCollections] = useFormField<string[]>(title, 'collections', []);
  const preview = useMembershipPreview({ master, id, collections, isNew: true });
  const accept = async (reason: string) => {
    await saveMemberships({ master, id }, collections, reason);
    showToast(`${formatName(id)} was accepted.`);
    onClose();
  };
  return (
    <ConfirmForm
      title={title}
      action="Accept"
      onConfirm={preview.isSettled ? accept : undefined}
      onCancel={onClose}
      otherButton={<Button onClick={onRefuse}>Refuse…</Button>}
    >
      <Facts {...inventory} />
      <OrderedCollectionsEditor ids={collections} onChange={setCollections} />
      <MembershipPreviewList preview={preview} />
    </ConfirmForm>
  );
}

function Refuse({ inventory, onClose }: Props) {
  const name = formatName(inventory.minion_id);
  const refuse = async (reason: string) => {
    await rejectPendingMinion(inventory, reason);
    showToast(`${name} was refused.`);
    onClose();
  };
  return (
    <ConfirmForm title={`Refuse ${name}`} action="Refuse" onConfirm={refuse} onCancel={onClose}>
      <Facts {...inventory} />
      <p>This deletes the minion's inventory. If the minion sends another one, it becomes pending again.</p>
      <p class="faint">
        A master that registers unknown minions will still register it on its first request. To keep it out,
        delete its key in Salt.
      </p>
    </ConfirmForm>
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
    Properties: properties === undefined ? undefined : formatShortValue({ value: properties }),
    Sent: `${formatDateTime(received_at)} by ${received_by}`,
  };
  return <RecordFieldList rows={rows} />;
}
