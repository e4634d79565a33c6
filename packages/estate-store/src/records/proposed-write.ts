import { withoutBarrier } from '../migrations/proposal-barrier.ts';
import type { Mutation } from '../mutations/mutations.ts';
import type { DeferredSecretStep } from '../mutations/pillars.ts';
import type { OutboxDraft } from './bookkeeping.ts';
import { packFields, packValueAsText, unpackFields } from './value-text.ts';

/** A write that was held back before it was stored. */
export type ProposedWrite = {
  mutations: readonly Mutation[];
  events: readonly OutboxDraft[];
};

export function getDeferredSecretStep(mutation: Mutation): DeferredSecretStep | undefined {
  return 'deferred' in mutation ? mutation.deferred : undefined;
}

/**
 * Serializes a proposed write for storage. Any additional fields must be plain JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function serializeProposedWrite(proposed: ProposedWrite): string {
  return JSON.stringify(mapFields(proposed, (fields) => packFields(fields, packValueAsText)));
}

export function parseProposedWrite<P extends ProposedWrite>(text: string): P {
  const proposed = mapFields(JSON.parse(text), unpackFields) as P;
  return { ...proposed, mutations: withoutBarrier(proposed.mutations) };
}

function mapFields({ mutations, events, ...rest }: ProposedWrite, map: (fields: object) => object): object {
  return {
    mutations: mutations.map((mutation) => ({
      ...map(mutation),
      ...('record' in mutation && { record: map(mutation.record) }),
    })),
    events: events.map(map),
    ...rest,
  };
}
