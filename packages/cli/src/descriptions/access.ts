import type { ListResponseItem, OperationResponse } from '@colonnade/api-client';
import { formatQuantity } from '@colonnade/contracts';
import { formatSettingAsText, type RecordDescription } from '../terminal/record-description.ts';
import { formatAgeAndTime } from '../terminal/times.ts';

export type TokenRoles = Pick<
  ListResponseItem<'GET /tokens'>,
  'roles' | 'scoped_roles' | 'team_roles' | 'inventories_of'
>;

/** Returns a phrase such as `viewer, editor (collections: web)`. */
export function formatRoles({
  roles,
  scoped_roles,
  team_roles = [],
  inventories_of: master,
}: TokenRoles): string {
  if (master !== undefined) return `sender of ${master}'s inventories`;
  return formatSettingAsText([
    ...roles,
    ...[...scoped_roles, ...team_roles].map(
      ({ role, ...scope }) => `${role} (${formatSettingAsText(scope)})`,
    ),
  ]);
}

export function describeCaller(caller: OperationResponse<'GET /whoami'>): RecordDescription {
  const { sub, identity, made_by, token_id, permissions, teams = {} } = caller;
  return {
    fields: {
      user: sub,
      roles: formatRoles(caller),
      ...Object.fromEntries(
        Object.entries(teams).map(([name, team]) => [`team ${name}`, describeTeam(team)]),
      ),
      identity,
      'token ID': token_id ?? undefined,
      'created by': made_by,
      permissions,
    },
  };
}

function describeTeam(team: Record<string, string[] | undefined>): string {
  const lists = Object.entries(team).filter(([, entries]) => entries?.length);
  return lists.map(([field, entries]) => `${field}: ${entries?.join(', ')}`).join('; ') || 'owns nothing';
}

export function describeRewrap({
  state,
  kid,
  left,
  run,
}: OperationResponse<'GET /keys/:name/rewrap'>): RecordDescription {
  const progress =
    left > 0
      ? `${formatQuantity(Number(left), 'secret')} left to move to ${kid}`
      : `Every secret is encrypted with ${kid}`;
  const sentences = [
    state === 'running'
      ? `${progress}; the rewrap is running`
      : left > 0
        ? `${progress}; no rewrap is running`
        : progress,
  ];
  if (run === null) return { sentences };
  const { rewrapped, failed, started_at, by, finished_at } = run;
  return {
    sentences,
    fields: {
      rewrapped,
      failed: failed || undefined,
      started: formatAgeAndTime(started_at, by),
      finished: formatAgeAndTime(finished_at),
    },
  };
}
