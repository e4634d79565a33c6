import type { Mutation } from '../mutations/mutations.ts';
import { packFields, packText, unpackFields } from './text.ts';
import type { OutboxDraft } from './traces.ts';

/** A write that was held back before it was stored. */
export type Proposed = {
  mutations: readonly Mutation[];
  events: readonly OutboxDraft[];
};

/**
 * Serializes a proposed write for storage. Any additional fields must be plain JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function writeProposed(proposed: Proposed): string {
  return JSON.stringify(mapFields(proposed, (fields) => packFields(fields, packText)));
}

export function readProposed<P extends Proposed>(text: string): P {
  return mapFields(JSON.parse(text), unpackFields) as P;
}

function mapFields({ mutations, events, ...rest }: Proposed, map: (fields: object) => object): object {
  return {
    mutations: mutations.map((one) => ({ ...map(one), ...('record' in one && { record: map(one.record) }) })),
    events: events.map(map),
    ...rest,
  };
}
