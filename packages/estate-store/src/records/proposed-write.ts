import type { Mutation } from '../mutations/mutations.ts';
import type { DeferredSecretStep } from '../mutations/pillars.ts';
import type { OutboxDraft } from './bookkeeping.ts';
import { packFields, packValueAsText, unpackFields } from './value-text.ts';

/** A write that was held back before it was stored. */
export type ProposedWrite = {
  mutations: readonly Mutation[];
  events: readonly OutboxDraft[];
};

/**
 * Precedes the mutations of a proposal that releases before 0.4.0 would apply wrongly: they write the placeholders of
 * deferred steps as they are, and cannot stage a move or restore. This pillar never exists, so they treat the proposal
 * as stale instead.
 */
const BARRIER = { kind: 'pillar.delete', pid: 'deferred-steps', expectTick: 1 } as const;

export function getDeferredSecretStep(mutation: Mutation): DeferredSecretStep | undefined {
  return 'deferred' in mutation ? mutation.deferred : undefined;
}

/**
 * Serializes a proposed write for storage. Any additional fields must be plain JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function serializeProposedWrite(proposed: ProposedWrite): string {
  const hasKind = (...kinds: Mutation['kind'][]) =>
    proposed.mutations.some(({ kind }) => kinds.includes(kind));
  const needsBarrier =
    proposed.mutations.some(getDeferredSecretStep) ||
    (hasKind('repository.applied') && hasKind('pillar.move', 'pillar.restore'));
  const mutations = [...(needsBarrier ? [BARRIER] : []), ...proposed.mutations];
  return JSON.stringify(
    mapFields({ ...proposed, mutations }, (fields) => packFields(fields, packValueAsText)),
  );
}

export function parseProposedWrite<P extends ProposedWrite>(text: string): P {
  const proposed = mapFields(JSON.parse(text), unpackFields) as P;
  const mutations = proposed.mutations.filter(
    (mutation) => !('pid' in mutation && mutation.pid === BARRIER.pid),
  );
  return { ...proposed, mutations };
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
