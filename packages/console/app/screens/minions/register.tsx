import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { saveMemberships } from '../../api/fleet.ts';
import { address } from '../../lib/address.ts';
import { useDebounced } from '../../lib/debounced.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { Choice, TextField } from '../../parts/labelled.tsx';
import { Modal } from '../../parts/modal.tsx';
import { announce } from '../../parts/toast.tsx';
import { CollectionOrder } from './collection-order.tsx';
import { OutlookList, useOutlook } from './outlook.tsx';

const TITLE = 'Register a minion';

/** Registers a minion before its first request. A user who may not list `masters` types the master's ID instead. */
export function Register({ masters, onClose }: { masters?: readonly string[]; onClose: () => void }) {
  const [idInput, setIdInput] = useState('');
  const [master, setMaster] = useState(address.value.query.master ?? masters?.[0] ?? '');
  const [collections, setCollections] = useState<string[]>([]);
  const id = idInput.trim();
  const debouncedId = useDebounced(id);
  const preview = useOutlook(
    debouncedId && master ? { master, id: debouncedId, collections, isNew: true } : undefined,
  );
  const save = async (reason: string) => {
    await saveMemberships({ master, id }, collections, reason);
    announce(`${showName(id)} was registered on ${master}.`);
    onClose();
  };
  const isReady = id !== '' && master !== '' && id === debouncedId && preview.isSettled;
  return (
    <Modal label={TITLE} onClose={onClose}>
      <Confirm title={TITLE} action="Register" onConfirm={isReady ? save : undefined} onCancel={onClose}>
        <div class="beside">
          <TextField label="Minion ID" value={idInput} onChange={setIdInput} hint="The ID that Salt uses." />
          {masters ? (
            <Choice
              label="Master"
              value={master}
              onChange={setMaster}
              options={masters.map((masterId) => [masterId, masterId])}
            />
          ) : (
            <TextField label="Master" value={master} onChange={setMaster} />
          )}
        </div>
        <CollectionOrder ids={collections} onChange={setCollections} />
        {debouncedId && <OutlookList outlook={preview} />}
      </Confirm>
    </Modal>
  );
}
