import type { EstateStore } from '@colonnade/estate-store';
import { everyRow } from '../estate/estate.ts';
import type { Finding } from '../health/finding.ts';
import { nameOf } from './people.ts';
import { isWaiting, readProposal } from './proposal.ts';

/**
 * Finds the emergency changes that no second person has acknowledged yet.
 * @throws ColonnadeError `unavailable`
 */
export async function findEmergencies(store: Pick<EstateStore, 'listProposals'>): Promise<Finding[]> {
  const all = await Array.fromAsync(
    everyRow((page) => store.listProposals('overridden', page)),
    readProposal,
  );
  return all.filter(isWaiting).map(({ id, author, reason }) => {
    const title = `${nameOf(author)} made an emergency change: ${reason}`;
    const detail = `Another approver must review it with "colonnade proposal get ${id}" and then run "colonnade proposal acknowledge ${id}".`;
    return { check: 'emergency', about: id, problem: { urgency: 'soon', title, detail } };
  });
}
