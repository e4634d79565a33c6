// How the CLI and the console word the answer of `pillar access`. The console imports this file, so it must not import
// any schema.
import type { AccessEntry, PillarAccess } from '../http/pillar-access.ts';

export const ACCESS_LIST_TITLES = [
  ['readers', 'Can read it through the API'],
  ['minions', 'Minions that can request it, even where it is overridden'],
  ['masters', 'Masters of those minions'],
  ['services', 'Services that get it'],
  ['editors', 'Could route it to a host'],
  ['by_grains', 'Hosts that could get it by changing their own grains'],
] as const satisfies readonly (readonly [keyof PillarAccess, string])[];

export const ACCESS_KIND_LABELS: Readonly<Record<AccessEntry['kind'], string>> = {
  group: 'group',
  ci_rule: 'CI rule',
  token: 'token',
  sign_in: 'sign-in',
  root_key: 'root key',
  pillar_tree: 'pillar tree',
  master: 'master',
  minion: 'minion',
  service: 'service',
};
