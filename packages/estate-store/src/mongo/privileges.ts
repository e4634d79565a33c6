import type { Db } from 'mongodb';
import type { CreateRoleCommand } from './roles.ts';

type Privilege = { resource: { db?: string; collection?: string; anyResource?: boolean }; actions: string[] };

type PrivilegeComparison = {
  /** The user's roles, as `DATABASE.ROLE`. */
  roles: string[];
  /** `on` is a collection, or the database. */
  missing: { on: string; actions: string[] }[];
};

/** Compares the privileges of the connection's user with a role. */
export async function comparePrivileges(
  db: Db,
  requiredRole: CreateRoleCommand,
): Promise<PrivilegeComparison> {
  const { authInfo } = await db.command({ connectionStatus: 1, showPrivileges: true });
  const granted: Privilege[] = authInfo?.authenticatedUserPrivileges ?? [];
  const roles: { db: string; role: string }[] = authInfo?.authenticatedUserRoles ?? [];
  const missing = requiredRole.privileges.map(({ resource, actions }) => ({
    on: resource.collection || resource.db,
    actions: actions.filter(
      (action) => !granted.some((privilege) => allowsAction(privilege, resource, action)),
    ),
  }));
  return {
    roles: roles.map((role) => `${role.db}.${role.role}`),
    missing: missing.filter(({ actions }) => actions.length > 0),
  };
}

/** An empty name in a granted resource matches every database or collection. */
function allowsAction(
  { resource, actions }: Privilege,
  requiredResource: Privilege['resource'],
  action: string,
): boolean {
  const covers = (key: 'db' | 'collection') =>
    resource[key] === '' || resource[key] === requiredResource[key];
  const applies = resource.anyResource === true || (covers('db') && covers('collection'));
  return applies && (actions.includes(action) || actions.includes('anyAction'));
}
