import { shellQuote } from '@colonnade/contracts';

/**
 * Says how an admin can find the members that a team may not list itself.
 * @param collectionIds the team's collections that such minions are directly in, because the command skips descendants
 * @param isService whether they are services, which no list of minions shows
 */
export function describeHowToListForeignMembers(
  collectionIds: ReadonlySet<string>,
  isService = false,
): string {
  if (isService)
    return `A service counts as a minion here. To find it, an admin can compare the team's "services" with the output of: colonnade service list --json`;
  const [id = ''] = [...collectionIds].sort();
  const argument = /^[\w.-]+$/u.test(id) ? id : shellQuote(id);
  return `To find such minions, an admin can compare the team's "minions" with the output of: colonnade minion list --collection ${argument}`;
}
