import type { Answer, Item } from '@colonnade/api-client';
import { quantity } from '@colonnade/contracts';
import { type Description, plainText } from '../terminal/description.ts';
import { timeText } from '../terminal/times.ts';

export type Grants = Pick<Item<'GET /tokens'>, 'roles' | 'scoped_roles' | 'inventories_of'>;

/** Returns a phrase such as `viewer, editor (collections: web)`. */
export function rolesText({ roles, scoped_roles, inventories_of: master }: Grants): string {
  if (master !== undefined) return `sender of ${master}'s inventories`;
  return plainText([...roles, ...scoped_roles.map(({ role, ...scope }) => `${role} (${plainText(scope)})`)]);
}

export function describeCaller(caller: Answer<'GET /whoami'>): Description {
  const { sub, identity, made_by, token_id, permissions } = caller;
  return {
    fields: {
      user: sub,
      roles: rolesText(caller),
      identity,
      'token ID': token_id ?? undefined,
      'created by': made_by,
      permissions,
    },
  };
}

export function describeRewrap({ state, kid, left, run }: Answer<'GET /keys/:name/rewrap'>): Description {
  const progress =
    left > 0
      ? `${quantity(Number(left), 'secret')} left to move to ${kid}`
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
      started: timeText(started_at, by),
      finished: timeText(finished_at),
    },
  };
}
