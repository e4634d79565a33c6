// Decides, from the manual, whether a change takes a secret from a minion that uses it.
import { type Estate, getAddress, isLookupName, type Pillar, parseEnvName } from './estate.ts';
import { type Answer, describeLookup, lookUp } from './lookups.ts';
import { viewMinions } from './merge.ts';
import { LOOKUPS } from './operations/contents.ts';
import type { Run } from './run.ts';

/**
 * `certain` must be refused. `possible` also has the cases in which either answer is defensible: a lookup that is
 * already broken, one that gets another of the minion's values although its earlier one is still there, and one whose
 * environment's value is overridden by a shared one.
 */
export function findCutOff(
  uses: Run['uses'],
  before: Estate,
  after: Estate,
  { kind, args }: { kind: string; args: object },
) {
  const move = kind === 'moveMinion' ? (args as { minion: string; to: string }) : undefined;
  const certain: string[] = [];
  const possible: string[] = [];
  for (const [key, use] of uses) {
    const from = viewMinions(before)[key];
    const to = viewMinions(after)[key === move?.minion ? move.to : key];
    if (from === undefined || to === undefined || from === to) continue;
    const had = Object.values(before.pillars).filter(({ scope }) => from.auto.scopes.includes(scope));
    const isGone = (pillar: Pillar) =>
      !(to.auto.scopes.includes(pillar.scope) && getAddress(pillar) in after.pillars);
    for (const lookup of use.isComplete ? use.lookups : LOOKUPS) {
      const previous = lookUp(from, lookup);
      if (previous.winner === undefined) continue;
      const next = lookUp(to, lookup);
      const fails = next.winner === undefined || next.missing.some((name) => getWinners(previous).has(name));
      const replacements = listReplacements(previous, next);
      const fallsBack = replacements.some(
        ([old, successor]) =>
          isGone(old) && had.some((pillar) => getAddress(pillar) === getAddress(successor)),
      );
      const mayFallBack = replacements.some(([, successor]) => had.some(({ id }) => id === successor.id));
      const losesEnv = replacements.some(
        ([old, successor]) =>
          parseEnvName(old.name).env !== undefined && parseEnvName(successor.name).env === undefined,
      );
      const description = `${describeLookup(lookup)} on ${key}`;
      if ((fails || fallsBack) && previous.value !== undefined) certain.push(description);
      if (fails || fallsBack || mayFallBack || losesEnv) possible.push(description);
    }
  }
  return { certain, possible };
}

const getWinners = ({ sources }: Answer) =>
  new Map(sources.map((pillar) => [parseEnvName(pillar.name).name, pillar]));

/** Pairs each lookup secret's earlier winner with the pillar that takes its place. */
function listReplacements(previous: Answer, next: Answer): [old: Pillar, successor: Pillar][] {
  return [...getWinners(previous)].flatMap(([name, old]) => {
    const successor = getWinners(next).get(name) ?? old;
    const isSame = successor.id === old.id || getAddress(successor) === getAddress(old);
    return isLookupName(name) && !isSame ? [[old, successor]] : [];
  });
}
