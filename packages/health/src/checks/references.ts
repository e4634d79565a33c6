import { clipText, formatQuantity, isServiceMember, parseEnv } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const REFERENCES_PROBLEM = {
  name: 'references',
  kind: 'service',
  needs: ['store'],
  when: 'a [reference is broken](../pillars/effects.md#find-broken-references) for a minion, or would be for a new one',
  alert: 'ReferencesAreBroken',
  summary: 'Some @ get no pillar because of broken references.',
  remedy:
    'Correct the reference that `colonnade health` names, or [restore the value](../pillars/history.md) that it refers to. Until then, the affected minions get no pillar.',
} as const satisfies ProblemDefinition;

export const brokenReferencesCheck: HealthCheck = {
  name: 'references',
  skipWithout: ['store'],
  defines: [REFERENCES_PROBLEM],
  run: ({ findBrokenReferences }) => findBrokenReferences(),
};

const MAX_DETAIL_CHARS = 1500;

/** @param scopes the own scopes of the affected minions and services */
export function buildBrokenReferencesFinding(
  affected: number,
  description: string,
  scopes: readonly string[],
): HealthFinding {
  const services = scopes.map(parseEnv).filter((env) => env.kind === 'minion' && isServiceMember(env)).length;
  const groups = Object.entries({ minion: affected - services, service: services }).filter(([, n]) => n > 0);
  const affectedText = groups.map(([noun, n]) => formatQuantity(n, noun)).join(' and ') || 'new minions';
  const nouns = groups.map(([noun]) => `${noun}s`).join(' and ') || 'minions';
  const advice = `Affected ${nouns} get no pillar. Fix the reference, or restore what it refers to.`;
  const problem = {
    urgency: affected === 0 ? 'soon' : 'now',
    title: `References are broken for ${affectedText}`,
    detail: `${clipText(description, MAX_DETAIL_CHARS)}. ${advice}`,
  } as const;
  return { check: REFERENCES_PROBLEM.name, about: 'minions', problem, explains: new Set(scopes) };
}
