import type { TeamRole } from '@colonnade/contracts';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Button } from '../../components/controls.tsx';
import { CheckboxGroup, SelectField } from '../../components/form-fields.tsx';
import { focusOn } from '../../lib/keyboard.ts';

const ROLES = (['editor', 'viewer', 'secret-reader'] as const).map((role) => [role, role] as const);

export type TeamRolesDraft = { team: string; roles: TeamRole['role'][] };

export function toTeamRoles({ team, roles }: TeamRolesDraft): TeamRole[] {
  return roles.map((role) => ({ role, team }));
}

export function isCompleteTeamDraft({ team, roles }: TeamRolesDraft): boolean {
  return team !== '' && roles.length > 0;
}

type Props = { drafts: TeamRolesDraft[]; onChange: (drafts: TeamRolesDraft[]) => void };

/** Edits a token's roles in the declared teams. */
export function TeamRolesEditor({ drafts, onChange }: Props) {
  const teams = useLoad((signal) => callApi('GET /tokens', { query: { limit: '1' }, signal }), []).data
    ?.teams;
  const add = () => {
    onChange([...drafts, { team: '', roles: ['editor'] }]);
    requestAnimationFrame(() => focusOn('.team-roles:last-of-type select'));
  };
  const remove = (index: number) => {
    focusOn('.another-team');
    onChange(drafts.toSpliced(index, 1));
  };
  return (
    <>
      {drafts.map((draft, index) => (
        <fieldset class="group team-roles" aria-label="Roles in a team">
          <SelectField
            label="Team"
            value={draft.team}
            onChange={(team) => onChange(drafts.with(index, { ...draft, team }))}
            options={[['', 'Choose a team'], ...(teams ?? []).map((team) => [team, team] as const)]}
          />
          <CheckboxGroup
            label="Roles in the team"
            value={draft.roles}
            options={ROLES}
            onChange={(roles) => onChange(drafts.with(index, { ...draft, roles }))}
          />
          <div class="row">
            <Button class="link" onClick={() => remove(index)}>
              Remove this team
            </Button>
          </div>
        </fieldset>
      ))}
      {teams && (
        <Button class="link another-team" onClick={add}>
          Add roles in a team
        </Button>
      )}
    </>
  );
}
