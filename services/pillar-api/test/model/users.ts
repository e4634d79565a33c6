// The people of the model, and what the manual lets each of them do.
import { type Estate, getBranch, parseScope } from './estate.ts';

export const TEAMS = ['web', 'db'];

type Role = 'viewer' | 'editor' | 'secret-reader' | 'admin';
type Grant = {
  role: Role;
  team?: string;
  collections?: string[];
  name_prefixes?: string[];
  tgt_types?: string[];
};

const editAndReveal = (limit: Omit<Grant, 'role'>): Grant[] => [
  { role: 'editor', ...limit },
  { role: 'secret-reader', ...limit },
];

const USERS = {
  admin: [{ role: 'admin' }],
  editor: [{ role: 'editor' }],
  lead: [{ role: 'viewer' }],
  web: editAndReveal({ team: 'web' }),
  'web-editor': [{ role: 'editor', team: 'web' }],
  'web-lead': [{ role: 'viewer', team: 'web' }],
  db: editAndReveal({ team: 'db' }),
  'db-lead': [{ role: 'viewer', team: 'db' }],
  both: [...editAndReveal({ team: 'web' }), { role: 'editor', team: 'db' }],
  scoped: editAndReveal({ collections: ['web'] }),
  narrow: editAndReveal({ name_prefixes: ['app'] }),
  remover: [{ role: 'editor', tgt_types: ['minion'] }],
} satisfies Record<string, Grant[]>;
export type User = keyof typeof USERS;
export const USER_NAMES = Object.keys(USERS) as User[];

export const getGrants = (user: User): Grant[] => USERS[user];
export const isScoped = (user: User) =>
  getGrants(user).some(({ role, team, ...limits }) => Object.keys(limits).length > 0);
export const listTeamsOf = (user: User) => getGrants(user).flatMap(({ team }) => team ?? []);

/** Returns the team that owns a scope, if any. */
export function findOwner(estate: Estate, scope: string): string | undefined {
  const { kind, id } = parseScope(scope);
  if (kind === 'collection') return TEAMS.find((team) => getBranch(estate, id).includes(team));
  if (kind === 'minion') return TEAMS.find((team) => id.includes(`/${team}-`));
  const task = kind === 'task' ? estate.tasks[id] : undefined;
  if (task === undefined) return undefined;
  const targets = [
    ...task.minions.map((key) => `minion ${key}`),
    ...task.heirs.map((collection) => `collection ${collection}`),
  ];
  return TEAMS.find((team) => targets.every((target) => findOwner(estate, target) === team));
}

/** @param name the pillar's name. Without it, the question is about the collection or minion itself */
export function may(estate: Estate, user: User, role: Role, scope: string, name = ''): boolean {
  const { kind, id } = parseScope(scope);
  const branch = kind === 'collection' ? getBranch(estate, id) : [];
  return getGrants(user).some(
    (grant) =>
      (grant.role === role || grant.role === 'admin') &&
      (grant.team === undefined || grant.team === findOwner(estate, scope)) &&
      (grant.collections?.some((collection) => branch.includes(collection)) ?? true) &&
      (grant.name_prefixes?.some((prefix) => name.startsWith(prefix)) ?? true) &&
      (grant.tgt_types?.includes(kind) ?? true),
  );
}

export const listReaders = (estate: Estate, { scope, name }: { scope: string; name: string }) =>
  USER_NAMES.filter((user) => may(estate, user, 'secret-reader', scope, name));

/** The prefixes of the secrets that a team may refer to, wherever they are. */
export const listSecretRefs = (team: string) => [`${team}/`, `colonnade_secret/${team}/`];
