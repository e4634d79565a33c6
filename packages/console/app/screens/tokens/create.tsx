import type { Role } from '@colonnade/contracts';
import { ROLES } from '@colonnade/contracts/roles';
import { DAY_MS } from '@colonnade/contracts/time';
import { formatName } from '@colonnade/value/json';
import { useLayoutEffect, useState } from 'preact/hooks';
import { type ApiResponse, callApi, withReasonHeader } from '../../api/client.ts';
import { refreshScreen, useLoad } from '../../api/load.ts';
import { readCollections } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { CopyButton } from '../../components/copy.tsx';
import { CheckboxGroup, TextField } from '../../components/form-fields.tsx';
import { Modal, ReadOnlyDialogBody, RecordFieldList } from '../../components/modal.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { formatDateTime } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { formatRoles } from '../../lib/roles.ts';
import {
  findScopedRoleProblem,
  NEW_SCOPED_ROLE,
  type ScopedRoleDraft,
  ScopedRoleFields,
  toScopedRole,
} from './scoped-role.tsx';
import { isCompleteTeamDraft, type TeamRolesDraft, TeamRolesEditor, toTeamRoles } from './team-roles.tsx';

const TITLE = 'New token';
/** The longest lifetime that pillar-api accepts. */
const MAX_DAYS = 3660;

type CreatedToken = ApiResponse<'POST /tokens'>;

/** Creates an API token. The token itself is kept only in this dialog. */
export function CreateToken({ onClose }: { onClose: () => void }) {
  const [created, setCreated] = useState<CreatedToken>();
  return (
    <Modal label={TITLE} onClose={onClose}>
      {created ? (
        <CreatedTokenNotice created={created} onClose={onClose} />
      ) : (
        <Form onCreated={setCreated} onClose={onClose} />
      )}
    </Modal>
  );
}

function Form({ onCreated, onClose }: { onCreated: (created: CreatedToken) => void; onClose: () => void }) {
  const [sub, setSub] = useFormField(TITLE, 'sub', '');
  const [roles, setRoles] = useFormField<Role[]>(TITLE, 'roles', []);
  const [scopes, setScopes] = useFormField<ScopedRoleDraft[]>(TITLE, 'scopes', []);
  const [teams, setTeams] = useFormField<TeamRolesDraft[]>(TITLE, 'teams', []);
  const [days, setDays] = useFormField(TITLE, 'days', '30');
  const grantedRoles = {
    roles,
    scoped_roles: scopes.map(toScopedRole),
    team_roles: teams.length > 0 ? teams.flatMap(toTeamRoles) : undefined,
  };
  const hasRoles =
    roles.length + scopes.length + teams.length > 0 &&
    !scopes.some(findScopedRoleProblem) &&
    teams.every(isCompleteTeamDraft);
  const isValidLifetime = /^(?:[1-9]\d*)?$/u.test(days.trim()) && Number(days) <= MAX_DAYS;
  const create = async (reason: string) => {
    const expires_in_s = days.trim() ? BigInt((Number(days) * DAY_MS) / 1000) : undefined;
    const body = { sub: sub.trim(), ...grantedRoles, expires_in_s };
    onCreated(await callApi('POST /tokens', { body, headers: withReasonHeader(reason) }));
    refreshScreen();
  };
  const isReady = sub.trim() !== '' && hasRoles && isValidLifetime;
  return (
    <ConfirmForm title={TITLE} action="Create" onConfirm={isReady ? create : undefined} onCancel={onClose}>
      <div class="beside">
        <TextField
          label="User"
          value={sub}
          onChange={setSub}
          hint="The name shown in the history and the audit log."
        />
        <TextField
          label="Expires in days"
          value={days}
          onChange={setDays}
          hint={
            isValidLifetime
              ? 'Leave empty for the longest lifetime allowed, which may be unlimited.'
              : `Enter a whole number from 1 to ${MAX_DAYS}.`
          }
        />
      </div>
      <CheckboxGroup
        label="Roles for the whole estate"
        value={roles}
        options={ROLES.map((role) => [role, role])}
        onChange={setRoles}
      />
      <ScopedRoles scopes={scopes} onChange={setScopes} />
      <TeamRolesEditor drafts={teams} onChange={setTeams} />
      <p role="status">{hasRoles ? `Roles: ${formatRoles(grantedRoles)}.` : 'A token needs a role.'}</p>
    </ConfirmForm>
  );
}

function ScopedRoles({
  scopes,
  onChange,
}: {
  scopes: ScopedRoleDraft[];
  onChange: (scopes: ScopedRoleDraft[]) => void;
}) {
  const collectionIds = useLoad(
    async (signal) => new Set((await readCollections(signal)).map(({ id }) => id)),
    [],
  );
  const add = () => {
    onChange([...scopes, NEW_SCOPED_ROLE]);
    requestAnimationFrame(() => focusOn('.scoped:last-of-type select'));
  };
  const remove = (index: number) => {
    focusOn('.another');
    onChange(scopes.toSpliced(index, 1));
  };
  return (
    <>
      {scopes.map((draft, index) => (
        <ScopedRoleFields
          draft={draft}
          collectionIds={collectionIds.data}
          onChange={(next) => onChange(scopes.with(index, next))}
          onRemove={() => remove(index)}
        />
      ))}
      <Button class="link another" onClick={add}>
        Add a role for part of the estate
      </Button>
    </>
  );
}

function CreatedTokenNotice({ created, onClose }: { created: CreatedToken; onClose: () => void }) {
  const { token, sub, expires_at } = created;
  useLayoutEffect(() => focusOn('dialog .copy'), []);
  return (
    <ReadOnlyDialogBody title={`Token for ${formatName(sub)}`} onClose={onClose}>
      <p>Copy it now. Colonnade stores only its hash and cannot show it again.</p>
      <div class="secret">
        <p class="big block mono" translate={false}>
          {token}
        </p>
        <CopyButton text={() => token} label="Copy the token" />
      </div>
      <RecordFieldList
        rows={{ Roles: formatRoles(created), Expires: expires_at ? formatDateTime(expires_at) : 'never' }}
      />
    </ReadOnlyDialogBody>
  );
}
