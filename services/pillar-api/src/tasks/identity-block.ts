import {
  ColonnadeError,
  encodeText,
  type TaskIdentityBlock,
  type TaskTokenDelivery,
  zTaskIdentityBlock,
  zTaskTokenDelivery,
} from '@colonnade/contracts';
import type { TaskRecord } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';

const KEYWORD = 'x-colonnade-identity';

type StoredDelivery = Pick<TaskRecord, 'delivery'>;

/**
 * Reads the `identity` block from a template's schema.
 * @throws ColonnadeError `unprocessable`
 */
export function parseIdentityBlock(schema: Value): TaskIdentityBlock | undefined {
  const { data, error } = zTaskIdentityBlock.optional().safeParse((schema as ValueObject | null)?.[KEYWORD]);
  if (error === undefined) return data;
  const reason = `schema: ${KEYWORD} must look like {"file": true}, optionally with an "audience" and its "algorithm"`;
  throw new ColonnadeError('unprocessable', reason, { field: 'schema' });
}

/** Describes the token that a task's minions receive, or returns undefined if they receive none. */
export function parseTaskTokenDelivery({ delivery }: StoredDelivery): TaskTokenDelivery | undefined {
  return delivery === undefined ? undefined : zTaskTokenDelivery.parse(JSON.parse(delivery));
}

/** Builds the stored field that `parseTaskTokenDelivery` reads. */
export function toStoredTokenDelivery(delivery: TaskTokenDelivery | undefined): StoredDelivery {
  return delivery === undefined ? {} : { delivery: encodeText(zTaskTokenDelivery, delivery) };
}

/** Builds the `identity_block` field of a response, leaving out the permit. */
export function toIdentityBlockView(task: StoredDelivery): { identity_block?: TaskIdentityBlock } {
  const delivery = parseTaskTokenDelivery(task);
  if (delivery === undefined) return {};
  const { permit: _, ...tokenOptions } = delivery;
  return { identity_block: { file: true, ...tokenOptions } };
}
