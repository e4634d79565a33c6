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

type Stored = Pick<TaskRecord, 'delivery'>;

/** The `identity` block in a template's schema. @throws ColonnadeError `unprocessable` */
export function readTemplateBlock(schema: Value): IdentityBlock | undefined {
  const { data, error } = zIdentityBlock.optional().safeParse((schema as ValueObject | null)?.[KEYWORD]);
  if (error === undefined) return data;
  const why = `schema: ${KEYWORD} must be like {"file": true}, and may have an "audience" with its "algorithm"`;
  throw new ColonnadeError('unprocessable', why, { field: 'schema' });
}

/** Which token the minions of a task get; undefined if none. */
export function deliveryOf({ delivery }: Stored): TaskDelivery | undefined {
  return delivery === undefined ? undefined : zTaskDelivery.parse(JSON.parse(delivery));
}

/** The field of a task's record that `deliveryOf` reads. */
export function storeDelivery(delivery: TaskDelivery | undefined): Stored {
  return delivery === undefined ? {} : { delivery: encodeText(zTaskDelivery, delivery) };
}

/** The field that shows a task's block, without the permit. */
export function viewIdentityBlock(task: Stored): { identity_block?: IdentityBlock } {
  const delivery = deliveryOf(task);
  if (delivery === undefined) return {};
  const { permit: _, ...form } = delivery;
  return { identity_block: { file: true, ...form } };
}
