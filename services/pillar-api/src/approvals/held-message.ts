import type { HeldError, ProtectionRecord } from '@colonnade/estate-store';
import { filterChangesByKind, type GatedWrite } from '../estate/pipeline-types.ts';
import { formatShellCommand } from '../estate/shell-command.ts';
import { getNameIfCredentialAccepted, type Person } from './people.ts';

/**
 * Says what was held and how to proceed.
 * @param protections at least those that the error names
 */
export function describeHeldWrite(
  error: HeldError,
  protections: readonly ProtectionRecord[],
  { actor, offer }: GatedWrite<unknown>,
  caller: Person,
): string {
  const refusal = `${error.message}. Nothing was written`;
  if (actor.request?.isReviewable)
    return `${refusal}. Propose it with --propose and --reason (?propose=true)`;
  const inventory = filterChangesByKind(offer().records, 'inventory').find(
    ({ after }) => after !== undefined,
  );
  if (inventory === undefined)
    return `${refusal}. Only users trusted by the protection can do this; "colonnade protection list" shows them`;
  const { master, id } = inventory;
  const commands = protections
    .filter((protection) => error.protections.includes(protection.id))
    .map((protection) => buildTrustCommand(protection, caller));
  const inventoryRefusal = refusal.replace('this change', () => `the inventory of ${master}/${id}`);
  return `${inventoryRefusal}. To trust its sender, have an admin run: ${commands.join('; ')}`;
}

/** The command only adds to the protection, so it reveals no other settings and stays valid when they change. */
function buildTrustCommand(protection: ProtectionRecord, sender: Person): string {
  const [{ id, sub }] = sender.tokens;
  const args = [protection.id, `${sub}:inventories`];
  const options = [
    ...(getNameIfCredentialAccepted(protection, sender) === undefined ? ['--token', id] : []),
    '--propose',
    '--reason',
    'Accept its inventories',
  ];
  const argv = sub.startsWith('-') ? [...options, '--', ...args] : [...args, ...options];
  return formatShellCommand(['colonnade', 'protection', 'trust', ...argv]);
}
