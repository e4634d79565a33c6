import type { ScopedRole, TgtType } from '@colonnade/contracts';
import { formatName } from '@colonnade/value/json';
import { Button } from '../../components/controls.tsx';
import { CheckboxGroup, SelectField, TextField } from '../../components/form-fields.tsx';
import { TARGET_LABELS } from '../../lib/scopes.ts';

const ROLES = (['editor', 'viewer', 'secret-reader'] as const).map((role) => [role, role] as const);
const TARGETS = Object.entries(TARGET_LABELS) as [TgtType, string][];

export type ScopedRoleDraft = {
  role: ScopedRole['role'];
  collections: string;
  prefixes: string;
  targets: TgtType[];
};

export const NEW_SCOPED_ROLE: ScopedRoleDraft = {
  role: 'editor',
  collections: '',
  prefixes: '',
  targets: [],
};

export function toScopedRole({ role, collections, prefixes, targets }: ScopedRoleDraft): ScopedRole {
  const lists = {
    tgt_types: targets,
    collections: splitList(collections),
    name_prefixes: splitList(prefixes),
  };
  return { role, ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)) };
}

/** Explains why a scoped role would be rejected or would cover nothing. */
export function findScopedRoleProblem(draft: ScopedRoleDraft): string | undefined {
  const { tgt_types, collections, name_prefixes } = toScopedRole(draft);
  if (!tgt_types && !collections && !name_prefixes)
    return 'Limit this role to collections, names or targets.';
  if (collections && tgt_types && !tgt_types.includes('collection'))
    return 'All limits apply together, so this role would cover nothing. Use two roles.';
  return undefined;
}

function splitList(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter(Boolean);
}

type Props = {
  draft: ScopedRoleDraft;
  /** The IDs of the existing collections, once they have loaded. */
  collectionIds: ReadonlySet<string> | undefined;
  onChange: (draft: ScopedRoleDraft) => void;
  onRemove: () => void;
};

export function ScopedRoleFields({ draft, collectionIds, onChange, onRemove }: Props) {
  const unknownIds = splitList(draft.collections).filter((id) => collectionIds?.has(id) === false);
  return (
    <fieldset class="group scoped" aria-label="Role for part of the estate">
      <div class="beside">
        <SelectField
          label="Role"
          value={draft.role}
          options={ROLES}
          onChange={(role) => onChange({ ...draft, role })}
        />
        <TextField
          label="Only these collections"
          value={draft.collections}
          onChange={(collections) => onChange({ ...draft, collections })}
          hint={
            unknownIds.length > 0
              ? `No such collection yet: ${unknownIds.map(formatName).join(', ')}`
              : 'For example: web, db'
          }
        />
        <TextField
          label="Only names that begin with"
          value={draft.prefixes}
          onChange={(prefixes) => onChange({ ...draft, prefixes })}
          hint="For example: app_, web_"
        />
      </div>
      <CheckboxGroup
        label="Only these targets"
        value={draft.targets}
        options={TARGETS}
        onChange={(targets) => onChange({ ...draft, targets })}
      />
      <div class="row">
        <Button class="link" onClick={onRemove}>
          Remove this role
        </Button>
        <span class="faint" role="status">
          {findScopedRoleProblem(draft)}
        </span>
      </div>
    </fieldset>
  );
}
