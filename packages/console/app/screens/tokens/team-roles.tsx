import type { TeamRole } from '@colonnade/contracts';
import { Button } from '../../components/controls.tsx';
import { CheckboxGroup, TextField } from '../../components/form-fields.tsx';
import { focusOn } from '../../lib/keyboard.ts';

const ROLES = (['editor', 'viewer', 'secret-reader'] as const).map((role) => [role, role] as const);

export type TeamRolesDraft = { team: string; roles: TeamRole['role'][] };

export function toTeamRoles({ team, roles }: TeamRolesDraft): TeamRole[] {
  return roles.map((role) => ({ role, team: team.trim() }));
}

export function isCompleteTeamDraft({ team, roles }: TeamRolesDraft): boolean {
  return team.trim() !== '' && roles.length > 0;
}

type Props = { drafts: TeamRolesDraft[]; onChange: (drafts: TeamRolesDraft[]) => void };

/** Edits a token's roles in teams. The API refuses a team that isn't declared. */
export function TeamRolesEditor({ drafts, onChange }: Props) {
  const add = () => {
    onChange([...drafts, { team: '', roles: ['editor'] }]);
    requestAnimationFrame(() => focusOn('.team-roles:last-of-type input'));
  };
  const remove = (index: number) => {
    focusOn('.another-team');
    onChange(drafts.toSpliced(index, 1));
  };
  return (
    <>
      {drafts.map((draft, index) => (
        <fieldset class="group team-roles" aria-label="Roles in a team">
          <TextField
            label="Team"
            value={draft.team}
            onChange={(team) => onChange(drafts.with(index, { ...draft, team }))}
            hint="Its name under sign_in.teams."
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
      <Button class="link another-team" onClick={add}>
        Add roles in a team
      </Button>
    </>
  );
}
