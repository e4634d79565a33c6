import { matchesTeamPattern } from '@colonnade/contracts';
import type { EstateView, MinionRecord } from '@colonnade/estate-store';

const PAGE_SIZE = 500;

/** Yields the minions that match a team's patterns, without reading the rest of the fleet. Two patterns may yield the same one. */
export async function* readMatchingMinions(
  view: Pick<EstateView, 'pickMinionRange'>,
  patterns: readonly string[],
  masters: readonly string[],
): AsyncGenerator<MinionRecord> {
  for (const pattern of patterns) {
    const [masterPattern = '', idPattern = ''] = pattern.split('/');
    const [prefix = '', suffix] = idPattern.split('*');
    // No valid ID contains the last code point.
    const range = {
      from: prefix,
      upTo: suffix === undefined ? prefix : `${prefix}\u{10FFFF}`,
      like: suffix || undefined,
    };
    for (const master of masters.filter((id) => matchesTeamPattern(masterPattern, id))) {
      let page: readonly MinionRecord[] = [];
      do {
        page = await view.pickMinionRange(
          master,
          { ...range, from: page.at(-1)?.id ?? prefix, above: page.at(-1)?.id },
          PAGE_SIZE,
        );
        yield* page.filter(({ id }) => matchesTeamPattern(idPattern, id));
      } while (page.length === PAGE_SIZE);
    }
  }
}
