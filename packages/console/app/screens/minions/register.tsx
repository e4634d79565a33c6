import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import { saveMemberships } from '../../api/fleet.ts';
import { PAGE_SIZE, useLoad } from '../../api/load.ts';
import { hasMinionPermission, listTeamMinionPatterns } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { SelectField, TextField } from '../../components/form-fields.tsx';
import { Modal } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { useDebounced } from '../../lib/debounced.ts';
import { linkTo, route } from '../../lib/router.ts';
import { OrderedCollectionsEditor } from './collection-order.tsx';
import { MembershipPreviewList, useMembershipPreview } from './membership-preview.tsx';

const TITLE = 'Register a minion';

/** Registers a minion before its first request. A user who may not list `masters` types the master's ID instead. */
export function RegisterMinion({ masters, onClose }: { masters?: readonly string[]; onClose: () => void }) {
  const [idInput, setIdInput] = useFormField(TITLE, 'id', '');
  const [master, setMaster] = useFormField(
    TITLE,
    'master',
    route.value.query.master ?? masters?.[0] ?? findTeamMaster() ?? '',
  );
  const [collections, setCollections] = useFormField<string[]>(TITLE, 'collections', []);
  const id = idInput.trim();
  const debouncedId = useDebounced(id);
  const preview = useMembershipPreview(
    debouncedId && master ? { master, id: debouncedId, collections, isNew: true } : undefined,
  );
  const isCovered = hasMinionPermission('minion:write', { master, id });
  const existing = useLoad(
    (signal) =>
      debouncedId && master && hasMinionPermission('estate:read', { master, id: debouncedId })
        ? callApi('GET /minions', { query: { master, search: debouncedId, limit: PAGE_SIZE }, signal })
        : undefined,
    [master, debouncedId],
    { follows: false },
  );
  const isTaken = !existing.isStale && existing.data?.items.some((minion) => minion.id === debouncedId);
  const save = async (reason: string) => {
    await saveMemberships({ master, id }, collections, reason);
    showToast(`${formatName(id)} was registered on ${master}.`);
    onClose();
  };
  const isReady =
    id !== '' && master !== '' && isCovered && id === debouncedId && preview.isSettled && !isTaken;
  return (
    <Modal label={TITLE} onClose={onClose}>
      <ConfirmForm title={TITLE} action="Register" onConfirm={isReady ? save : undefined} onCancel={onClose}>
        <div class="beside">
          <TextField label="Minion ID" value={idInput} onChange={setIdInput} hint="The ID that Salt uses." />
          {masters ? (
            <SelectField
              label="Master"
              value={master}
              onChange={setMaster}
              options={masters.map((masterId) => [masterId, masterId])}
            />
          ) : (
            <TextField label="Master" value={master} onChange={setMaster} />
          )}
        </div>
        <OrderedCollectionsEditor ids={collections} onChange={setCollections} />
        {isTaken && (
          <p class="alarm" role="alert">
            <a href={linkTo(['minions', master, debouncedId])}>{formatName(debouncedId)}</a> is already
            registered on {master}. Change its collections on its own screen.
          </p>
        )}
        {debouncedId && isCovered && !isTaken && <MembershipPreviewList preview={preview} />}
        {debouncedId && !isCovered && (
          <p class="alarm" role="alert">
            Your team can register only minions that match {listTeamMinionPatterns('minion:write').join(', ')}
            .
          </p>
        )}
      </ConfirmForm>
    </Modal>
  );
}

function findTeamMaster(): string | undefined {
  return listTeamMinionPatterns('minion:write')
    .map((pattern) => pattern.slice(0, pattern.indexOf('/')))
    .find((master) => !master.includes('*'));
}
