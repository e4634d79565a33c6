import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi, type ListItem, user, withReasonHeader } from '../../api/client.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { Modal, ReadOnlyDialogBody, RecordFieldList } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { formatCount, formatDateTime } from '../../lib/format.ts';
import { formatRoles } from '../../lib/roles.ts';
import { linkTo } from '../../lib/router.ts';

export type Token = ListItem<'GET /tokens'>;

/** Whether the console is currently signed in with this token. */
export function isCurrentToken({ id }: Token): boolean {
  return id === user.value?.token_id;
}

/** Shows a token's details and offers to delete it. */
export function TokenDialog({ token, onClose }: { token: Token; onClose: () => void }) {
  const [isDeleting, setDeleting] = useState(false);
  const name = `${token.identity ? 'sign-in' : 'token'} for ${formatName(token.sub)}`;
  const canDelete = hasGlobalPermission('token:write');
  // A token cannot delete itself, or the last admin could lock everyone out.
  const isSelfDeletion = canDelete && isCurrentToken(token) && token.identity === undefined;
  const remove = async (reason: string) => {
    await callApi('DELETE /tokens/:id', { params: { id: token.id }, headers: withReasonHeader(reason) });
    showToast(`The ${name} was deleted.`);
    onClose();
  };
  const button = canDelete && !isSelfDeletion && <Button onClick={() => setDeleting(true)}>Delete…</Button>;
  return (
    <Modal label={`The ${name}`} onClose={onClose}>
      {isDeleting ? (
        <ConfirmForm title={`Delete the ${name}`} action="Delete" onConfirm={remove} onCancel={onClose}>
          <Facts token={token} />
          <p>It stops working immediately. This cannot be undone.</p>
          {token.identity === undefined && <p>Anyone who signed in with it is signed out.</p>}
          <ProposalLinks ids={token.open_proposals} lead="This closes" />
          <ProposalLinks ids={token.approved_proposals} lead="This drops its approval of" />
          {isCurrentToken(token) && <p class="alarm">You are using it here. Deleting it signs you out.</p>}
        </ConfirmForm>
      ) : (
        <ReadOnlyDialogBody title={`The ${name}`} onClose={onClose} otherButton={button}>
          <Facts token={token} />
          {isSelfDeletion && (
            <p class="alarm">
              You are using this token here, and an admin token cannot delete itself. Sign in with another
              admin token to delete it.
            </p>
          )}
        </ReadOnlyDialogBody>
      )}
    </Modal>
  );
}

function ProposalLinks({ ids, lead }: { ids: readonly string[] | undefined; lead: string }) {
  if (ids === undefined) return null;
  return (
    <p class="alarm">
      {lead} {formatCount(ids.length, 'open proposal')}:{' '}
      {ids.map((id) => (
        <>
          <a href={linkTo(['proposals', id])}>{id}</a>{' '}
        </>
      ))}
    </p>
  );
}

function Facts({ token }: { token: Token }) {
  const { id, identity, made_by, created_at, last_used_at, expires_at } = token;
  const rows = {
    ID: id,
    Roles: formatRoles(token),
    'Signed in at': identity?.issuer,
    Created: formatDateTime(created_at),
    'Created by': made_by && `${made_by.subject} of ${made_by.issuer}`,
    'Last used': last_used_at ? formatDateTime(last_used_at) : 'never',
    Expires: expires_at ? formatDateTime(expires_at) : 'never',
  };
  return <RecordFieldList rows={rows} />;
}
