import { showName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { call, type Item, user, withReason } from '../../api/client.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { formatExact } from '../../lib/format.ts';
import { listRoles } from '../../lib/roles.ts';
import { Confirm } from '../../parts/confirm.tsx';
import { Button } from '../../parts/controls.tsx';
import { Details, Modal, Notice } from '../../parts/modal.tsx';
import { announce } from '../../parts/toast.tsx';

export type Token = Item<'GET /tokens'>;

/** Whether the console is currently signed in with this token. */
export function isInUse({ id }: Token): boolean {
  return id === user.value?.token_id;
}

/** Shows a token's details and offers to delete it. */
export function TokenDialog({ token, onClose }: { token: Token; onClose: () => void }) {
  const [isDeleting, setDeleting] = useState(false);
  const name = `${token.identity ? 'sign-in' : 'token'} for ${showName(token.sub)}`;
  const canDelete = mayEverywhere('token:write');
  // A token cannot delete itself, or the last admin could lock everyone out.
  const isSelfDeletion = canDelete && isInUse(token) && token.identity === undefined;
  const remove = async (reason: string) => {
    await call('DELETE /tokens/:id', { params: { id: token.id }, headers: withReason(reason) });
    announce(`The ${name} was deleted.`);
    onClose();
  };
  const button = canDelete && !isSelfDeletion && <Button onClick={() => setDeleting(true)}>Delete…</Button>;
  return (
    <Modal label={`The ${name}`} onClose={onClose}>
      {isDeleting ? (
        <Confirm title={`Delete the ${name}`} action="Delete" onConfirm={remove} onCancel={onClose}>
          <Facts token={token} />
          <p>It stops working immediately. This cannot be undone.</p>
          {isInUse(token) && <p class="alarm">You are using it here. Deleting it signs you out.</p>}
        </Confirm>
      ) : (
        <Notice title={`The ${name}`} onClose={onClose} otherButton={button}>
          <Facts token={token} />
          {isSelfDeletion && (
            <p class="alarm">
              You are using this token here, and an admin token cannot delete itself. Sign in with another
              admin token to delete it.
            </p>
          )}
        </Notice>
      )}
    </Modal>
  );
}

function Facts({ token }: { token: Token }) {
  const { id, identity, made_by, created_at, last_used_at, expires_at } = token;
  const rows = {
    ID: id,
    Roles: listRoles(token),
    'Signed in at': identity?.issuer,
    Created: formatExact(created_at),
    'Created by': made_by && `${made_by.subject} of ${made_by.issuer}`,
    'Last used': last_used_at ? formatExact(last_used_at) : 'never',
    Expires: expires_at ? formatExact(expires_at) : 'never',
  };
  return <Details rows={rows} />;
}
