import {
  ColonnadeError,
  encodeText,
  type IdentityBlock,
  type TaskDelivery,
  zIdentityBlock,
  zTaskDelivery,
} from '@colonnade/contracts';
import type { TaskRecord } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';

const KEYWORD = 'x-colonnade-identity';

type StoredDelivery = Pick<TaskRecord, 'delivery'>;

/**
 * Reads the `identity` block from a template's schema.
 * @throws ColonnadeError `unprocessable`
 */
export function parseIdentityBlock(schema: Value): IdentityBlock | undefined {
  const { data, error } = zIdentityBlock.optional().safeParse((schema as ValueObject | null)?.[KEYWORD]);
  if (error === undefined) return data;
  const reason = `schema: ${KEYWORD} must look like {"file": true}, optionally with an "audience" and its "algorithm"`;
  throw new ColonnadeError('unprocessable', reason, { field: 'schema' });
}

/** Describes the token that a task's minions receive, or returns undefined if they receive none. */
export function parseTaskDelivery({ delivery }: StoredDelivery): TaskDelivery | undefined {
  return delivery === undefined ? undefined : zTaskDelivery.parse(JSON.parse(delivery));
}

/** Builds the stored field that `parseTaskDelivery` reads. */
export function toStoredDelivery(delivery: TaskDelivery | undefined): StoredDelivery {
  return delivery === undefined ? {} : { delivery: encodeText(zTaskDelivery, delivery) };
}

/** Builds the `identity_block` field of a response, leaving out the permit. */
export function toIdentityBlockView(task: StoredDelivery): { identity_block?: IdentityBlock } {
  const delivery = parseTaskDelivery(task);
  if (delivery === undefined) return {};
  const { permit: _, ...tokenOptions } = delivery;
  return { identity_block: { file: true, ...tokenOptions } };
}
