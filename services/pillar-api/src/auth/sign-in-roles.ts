import type { GroupRole, RoleAssignment, SignInSettings } from '@colonnade/contracts';

/** Lists the roles that the settings give out, each with the words that name who gets it. */
export function listSignInRoles(
  settings: SignInSettings | undefined,
  bearerRoles: readonly GroupRole[] = [],
): (RoleAssignment & { holder: string })[] {
  const groupRoles = [...(settings?.people?.roles ?? []), ...bearerRoles];
  return [
    ...groupRoles.map((assignment) => ({ ...assignment, holder: `group ${assignment.group}` })),
    ...(settings?.ci ?? []).flatMap(({ name, roles }) =>
      roles.map((assignment) => ({ ...assignment, holder: `CI rule ${name}` })),
    ),
  ];
}
