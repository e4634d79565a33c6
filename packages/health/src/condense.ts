import { isEffectOfFullDisk, mergeDiskFindings } from './condense-disks.ts';
import type { HealthFinding } from './findings.ts';

const SAMPLE_CAVEAT =
  ' Some of these minions may have another cause: see "colonnade minion list --state rejected,failed".';

/** Folds each problem that another finding fully explains into that one. Untouched findings keep their identity. */
export function condenseFindings(allFindings: readonly HealthFinding[]): HealthFinding[] {
  const findings = mergeDiskFindings(allFindings);
  const causes = new Map(findings.map((finding) => [finding, findCause(finding, findings)]));
  return findings
    .filter((finding) => causes.get(finding) === undefined)
    .map((cause) =>
      addEffects(
        cause,
        findings.filter((finding) => causes.get(finding) === cause),
      ),
    );
}

/** A problem with several causes keeps its own entry. */
function findCause(effect: HealthFinding, findings: readonly HealthFinding[]): HealthFinding | undefined {
  const { symptoms } = effect;
  if (symptoms === undefined) return findings.find((cause) => isEffectOfFullDisk(effect, cause));
  const { failures, count = 0 } = symptoms;
  return findings.find(
    ({ explains }) =>
      explains && explains.size >= count && failures.every((failure) => explains.has(failure)),
  );
}

function addEffects(cause: HealthFinding, effects: readonly HealthFinding[]): HealthFinding {
  const { problem, shortWarning = cause.warning } = cause;
  const problems = effects.flatMap((effect) => effect.problem ?? []);
  const last = problems.at(-1);
  if (last === undefined) return shortWarning === cause.warning ? cause : { ...cause, warning: shortWarning };
  // A warning has no title, so it becomes the explanation of one of its effects.
  const entry = problem ?? { ...last, detail: shortWarning };
  const titles = (problem ? problems : problems.slice(0, -1)).map(
    ({ title }) => title.charAt(0).toLowerCase() + title.slice(1),
  );
  const result = titles.length === 0 ? '' : ` As a result, ${titles.join(' and ')}.`;
  const urgency = problems.some((effect) => effect.urgency === 'now') ? 'now' : entry.urgency;
  const caveat = effects.some(({ symptoms }) => symptoms?.isSample) ? SAMPLE_CAVEAT : '';
  const detail = `${entry.detail}${result}${caveat}`;
  return { ...cause, warning: undefined, problem: { ...entry, urgency, detail } };
}
