import type { EstateStore } from '@colonnade/estate-store';
import { everyRow } from '../estate/estate.ts';
import type { Finding } from '../health/finding.ts';
import { nameOf } from './people.ts';
import { isWaiting, readProposal } from './proposal.ts';

/** The writes in an emergency that no second person has seen yet. @throws ColonnadeError `unavailable` */
export async function findEmergencies(store: Pick<EstateStore, 'listProposals'>): Promise<Finding[]> {
  const all = await Array.fromAsync(
    everyRow((page) => store.listProposals('overridden', page)),
    readProposal,
  );
  return all.filter(isWaiting).map(({ id, author, reason }) => {
    const title = `${nameOf(author)} wrote in an emergency: ${reason}`;
    const detail = `Another approver reads it with "colonnade proposal get ${id}", and runs "colonnade proposal acknowledge ${id}".`;
    return { check: 'emergency', about: id, problem: { urgency: 'soon', title, detail } };
  });
}
