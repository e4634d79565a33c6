import type { GroupRole, RoleAssignment, SignInSettings } from '@colonnade/contracts';

/** A role of a group, or of the CI rule named `ci`. */
export type SignInRole = RoleAssignment & { holder: string; group?: string; ci?: string };

/** Lists the roles that the settings give out, each with the words that name who gets it. */
export function listSignInRoles(
  settings: SignInSettings | undefined,
  bearerRoles: readonly GroupRole[] = [],
): SignInRole[] {
  const groupRoles = [...(settings?.people?.roles ?? []), ...bearerRoles];
  return [
    ...groupRoles.map((assignment) => ({ ...assignment, holder: `group ${assignment.group}` })),
    ...(settings?.ci ?? []).flatMap(({ name, roles }) =>
      roles.map((assignment) => ({ ...assignment, ci: name, holder: `CI rule ${name}` })),
    ),
  ];
}
